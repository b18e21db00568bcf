"""Failover times, derived from a server's settings instead of measured with a clock.

`tests/e2e/test_nodes.py` and `tests/e2e/test_failover.py` show that the server takes just the
number of checks that these formulas assume.
"""

import re

from rrdns.model.targets import ProbeSettings
from rrdns.web.targets import read_document
from support.servers.control import Control


def probe_settings(control: Control) -> set[ProbeSettings]:
    """Return the settings with which a running server checks its addresses."""
    status, document = control.request("GET", "/api/v1/targets")
    assert status == 200
    return {subject.target.settings for subject in read_document(document).subjects}


def out_seconds(settings: ProbeSettings, check_seconds: float = 0.0) -> float:
    """Return the longest time until an address leaves, if each check fails after this long."""
    confirming = (settings.fall - 1) * max(settings.fast_interval_seconds, check_seconds)
    return settings.interval_seconds + confirming + check_seconds


def back_seconds(settings: ProbeSettings) -> float:
    """Return the longest time until an address that works again is back."""
    return settings.interval_seconds + (settings.rise - 1) * settings.fast_interval_seconds


def assert_quick_failover(control: Control) -> None:
    """Assert that the server is set to remove a dead node within 4 s, and restore it within 6 s."""
    in_use = probe_settings(control)
    assert max(map(out_seconds, in_use)) <= 4
    assert max(map(back_seconds, in_use)) <= 6


def state_changes(debug_log: str, address: str) -> list[tuple[str, int]]:
    """Return each new state of an address, and how many fast checks in a row led to it."""
    # The results of checks other than the fast one have a `kind` first, and do not match.
    target = rf"address={re.escape(address)} \S+ \S+ used_by=\S+"
    pattern = rf"event=(?:probe|target_state) {target} (result|state)=(\w+)"
    changes, outcomes = [], []
    for key, value in re.findall(pattern, debug_log):
        if key == "state":
            changes.append((value, len(outcomes)))
        else:
            has_passed = value == "ok"
            outcomes = [*outcomes, has_passed] if has_passed in outcomes else [has_passed]
    return changes
