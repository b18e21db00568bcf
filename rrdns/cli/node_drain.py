"""The client side of `rrdns node drain` and `undrain`: the requests and the waiting."""

import time
from collections.abc import Mapping
from typing import Any

from rrdns.cli import client

Report = dict[str, Any]

_POLL_SECONDS = 0.5


def request(server: client.Server, action: str, name: str, options: Mapping[str, Any]) -> Report:
    """Send a node's drain, undrain or check request; return the report or raise ControlError."""
    body = {key: value for key, value in options.items() if value is not None}
    return client.change(server, "POST", "/api/v1/drain", {"action": action, "node": name, **body})


def wait_until_back(server: client.Server, name: str, since: float, until: float) -> Report:
    """Poll until all servers report the node healthy again, and return the last report.

    `since` is the time at which the command began. `until` is the deadline for polling. Both are
    values of the monotonic clock.
    """
    while True:
        report = request(server, "check", name, {"age": time.monotonic() - since})
        if report["ok"] or time.monotonic() >= until:
            return report
        time.sleep(_POLL_SECONDS)
