"""The client side of `rrdns node drain`, `undrain` and `reset`: the requests and the waiting."""

import time
from collections.abc import Mapping
from typing import Any, cast

from rrdns.cli import client
from rrdns.model.node_reports import DrainReport, ResetReport

_POLL_SECONDS = 0.5


def request(
    server: client.Server, action: str, name: str, options: Mapping[str, Any]
) -> DrainReport:
    """Send a node's drain, undrain or check request; return the report or raise ControlError."""
    body = {key: value for key, value in options.items() if value is not None}
    body |= {"action": action, "node": name}
    return cast("DrainReport", client.change(server, "POST", "/api/v1/drain", body))


def reset(server: client.Server, name: str, reason: str | None) -> ResetReport:
    """Send a node's reset request; return the report or raise ControlError."""
    body = {"node": name, "reason": reason}
    return cast("ResetReport", client.change(server, "POST", "/api/v1/reset", body))


def wait_until_back(server: client.Server, name: str, since: float, until: float) -> DrainReport:
    """Poll until all servers report that the node is back, and return the last report.

    `since` is the time at which the command began. `until` is the deadline for polling. Both are
    values of the monotonic clock.
    """
    while True:
        report = request(server, "check", name, {"age": time.monotonic() - since})
        if report["ok"] or time.monotonic() >= until:
            return report
        time.sleep(_POLL_SECONDS)
