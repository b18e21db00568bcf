"""The client side of `rrdns node drain` and `undrain`: the requests and the waiting."""

import time
from collections.abc import Mapping
from typing import Any

from rrdns.cli import client

Report = dict[str, Any]

_POLL_SECONDS = 0.5


def request(server: client.Server, action: str, name: str, options: Mapping[str, Any]) -> Report:
    """Send one action for one name, and return the server's report. Raises ControlError."""
    body = {key: value for key, value in options.items() if value is not None}
    return client.change(server, "POST", "/api/v1/drain", {"action": action, "node": name, **body})


def wait_until_back(server: client.Server, name: str, since: float, until: float) -> Report:
    """Poll until a node is back on all servers, and return the last report.

    `since` is when the drain ended and `until` is the deadline, both on the monotonic clock.
    """
    while True:
        report = request(server, "check", name, {"age": time.monotonic() - since})
        if report["ok"] or time.monotonic() >= until:
            return report
        time.sleep(_POLL_SECONDS)
