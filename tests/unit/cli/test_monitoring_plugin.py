"""Tests the Nagios-style output line and exit codes of `rrdns status --check`."""

from typing import Any

import pytest
from support.worlds.assessments import fresh
from support.worlds.views import cluster, host, make_view, member

from rrdns.cli.monitoring_plugin import check
from rrdns.model.errors import ControlError, NotRunningError
from rrdns.model.targets import Check, ProbeSettings
from rrdns.status.entries import status


def raises(error: Exception) -> Any:
    def fetch() -> dict[str, Any]:
        raise error

    return fetch


def test_all_is_well() -> None:
    only = host("mx1.example.com.", member("filter1", "primary", "192.0.2.11"))
    states = {only.members[0].target.key: fresh(0.0, settings=ProbeSettings(check=Check.NONE))}
    view = make_view(only, states=states)
    assert check(lambda: status(view)) == (
        0,
        "RRDNS OK - 1 of 1 node up, but not verified by an SMTP check | filters=1;1:;1:;0;1"
        " addresses=1;;;0;1 domains=1;;;0",
    )


def test_a_pending_node_does_not_count_as_working():
    only = host("mx1.example.com.", member("filter1", "primary", "192.0.2.11"))
    view = make_view(only, states={only.members[0].target.key: fresh(0.0, is_pending=True)})
    assert "filters=0;" in check(lambda: status(view))[1]


def test_a_filter_is_down() -> None:
    code, line = check(lambda: status(cluster()))
    assert (code, line.partition(" - ")[0]) == (1, "RRDNS WARNING")
    assert "filters=2;3:;1:;0;3" in line


@pytest.mark.parametrize(
    ("fetch", "code", "line"),
    [
        (raises(NotRunningError("no server runs")), 2, "RRDNS CRITICAL - no server runs"),
        (raises(ControlError("no permission")), 3, "RRDNS UNKNOWN - no permission"),
        (
            lambda: {"nodes": []},
            3,
            "RRDNS UNKNOWN - cannot parse the server's status: KeyError('ready')",
        ),
    ],
)
def test_no_status(fetch: Any, code: int, line: str) -> None:
    assert check(fetch) == (code, line)


def test_text_of_others_ends_no_line_and_begins_no_numbers() -> None:
    code, line = check(raises(ControlError("a\n| b=1 " + 2000 * "x")))
    assert (code, line.count("|"), line.count("\n")) == (3, 0, 0)
    assert len(line) < 1000
