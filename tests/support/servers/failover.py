"""Reads how a running server checks its addresses: its settings, and the checks in its log."""

import re
from operator import attrgetter

from rrdns.model.targets import ProbeSettings
from rrdns.status.targets import read_document
from support.servers.control import Control


def probe_settings(control: Control) -> set[ProbeSettings]:
    """Return the settings with which a running server checks its addresses."""
    status, document = control.request("GET", "/api/v1/targets")
    assert status == 200
    return {subject.target.settings for subject in read_document(document).subjects}


def assert_no_slower_than_defaults(control: Control) -> None:
    """Assert that the server's configuration raises no interval or threshold of the fast check."""
    in_use = probe_settings(control)
    for name in ("interval_seconds", "fast_interval_seconds", "fall", "rise"):
        assert max(map(attrgetter(name), in_use)) <= getattr(ProbeSettings(), name), name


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
