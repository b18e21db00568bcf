"""Tests the text of log lines about health check targets."""

import io
import json
import logging

from support.worlds.assessments import fast_state, fast_step, fresh

from rrdns.health.event_counts import Tally
from rrdns.health.events import change_events, describe_result, describe_target
from rrdns.health.state import TargetState
from rrdns.model.assessment import Assessment
from rrdns.model.targets import ProbeResult, ProbeSettings, Reason, Target, Verdict
from rrdns.process.logs import set_up

SETTINGS = ProbeSettings()
TARGET = Target("2001:db8::1", SETTINGS)
BUSY = ProbeResult(Reason.BUSY, "banner", 421, 'too "many"')


def down() -> tuple[TargetState, TargetState]:
    before = fast_step(fresh(1000.0), ProbeResult(Reason.OK, None, 250, "mx"), 1001.5, SETTINGS)
    once = fast_step(before, BUSY, 1100.0, SETTINGS)
    return before, fast_step(once, BUSY, 1100.5, SETTINGS)


def describe_change(before, after):
    [(_, text)] = change_events("T", before, after)
    return text.removeprefix("event=target_state T ")


def test_targets() -> None:
    assert describe_target(TARGET) == "address=2001:db8::1 port=25 check=ehlo"
    assert describe_target(TARGET, "server1/primary").endswith(" used_by=server1/primary")
    assert describe_target(TARGET, 'a b/"c"').endswith(r' used_by="a b/\"c\""')


def test_results() -> None:
    assert describe_result(ProbeResult(Reason.OK)) == "result=ok"
    assert describe_result(BUSY) == r'result=busy phase=banner code=421 text="too \"many\""'


def test_changes() -> None:
    before, after = down()
    assert describe_change(before, after) == (
        "state=down was=up was_seconds=99.000 result=busy phase=banner code=421"
        r' text="too \"many\""'
    )
    unprobed = fast_state(Verdict.UNKNOWN, 2000.0)
    assert describe_change(before, unprobed) == (
        "state=unknown was=up was_seconds=998.500 unrenewed_seconds=998.500"
    )


def test_json_has_them_as_fields() -> None:
    stream = io.StringIO()
    root = logging.getLogger()
    handlers, level = root.handlers[:], root.level
    try:
        set_up("info", "json", stream)
        words = f"{describe_target(TARGET, 'server1/primary')} {describe_change(*down())}"
        logging.getLogger("rrdns.health").warning("event=target_state %s", words)
    finally:
        root.handlers[:] = handlers
        root.setLevel(level)
    entry = json.loads(stream.getvalue())
    del entry["time"]
    assert entry == {
        "level": "warning",
        "logger": "rrdns.health",
        "event": "target_state",
        "address": "2001:db8::1",
        "port": "25",
        "check": "ehlo",
        "used_by": "server1/primary",
        "state": "down",
        "was": "up",
        "was_seconds": "99.000",
        "result": "busy",
        "phase": "banner",
        "code": "421",
        "text": 'too "many"',
    }


def test_a_tally() -> None:
    tally = Tally()
    assert list(tally.take()) == []
    tally.add("a", "first")
    tally.add("b", "other")
    tally.add("a", "second")
    assert list(tally.take()) == [("a", 2, "first"), ("b", 1, "other")]
    assert list(tally.take()) == []


def test_hosts_that_a_certificate_does_not_match() -> None:
    none, both, one = (
        TargetState(0.0, Assessment(invalid_for=frozenset(hosts)))
        for hosts in ((), ("mx2", "mx1"), ("mx1",))
    )
    assert describe_change(none, both) == "event=target_fits T left=mx1,mx2"
    assert describe_change(both, one) == "event=target_fits T back=mx2"
    assert list(change_events("T", one, one)) == []


def test_the_start_and_the_end_of_flap_damping():
    steady, damped = (TargetState(0.0, Assessment(is_damped=each)) for each in (False, True))
    assert describe_change(steady, damped).startswith("event=target_damped T: ")
    assert describe_change(damped, steady) == "event=target_undamped T"
