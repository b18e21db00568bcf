"""Tests the states of slow checks, the combined state, and the backoff after a rate limit."""

from dataclasses import replace

import pytest

from rrdns.health import combined
from rrdns.health.combined import cautions, configured, failure, inherited, passed, step_slow
from rrdns.health.events import describe_change, describe_warning
from rrdns.health.state import health, lapse, new_state, next_interval_seconds, step
from rrdns.health.votes import vote
from rrdns.health.watched import watch
from rrdns.model.targets import (
    AgentSettings,
    Caution,
    Check,
    CheckKind,
    CommandSettings,
    Health,
    Outcome,
    ProbeResult,
    ProbeSettings,
    Reason,
    Sample,
    Target,
    TransactionSettings,
    Verdict,
)

FAST, TRANSACTION, AGENT, COMMAND = CheckKind
SETTINGS = ProbeSettings(
    transaction=TransactionSettings(recipient="probe@example.com", samples=(Sample.GTUBE,)),
    agent=AgentSettings(),
    command=CommandSettings(("/bin/true",)),
)
OK = ProbeResult(Reason.OK)
FILTERS = ProbeResult(Reason.OK, refused=(Sample.GTUBE,))
DEAD = ProbeResult(Reason.UNREACHABLE, "connect")
REFUSES = ProbeResult(Reason.REFUSES_MAIL, "rcpt", 451)
UNFILTERED = ProbeResult(Reason.UNFILTERED, "message", 250)
LIMITED = ProbeResult(Reason.RATE_LIMITED, "banner", 421, "too many connections from us")
GREYLISTED = ProbeResult(Reason.GREYLISTED, "rcpt", 450)
NOTHING = ProbeResult(Reason.INCONCLUSIVE)


def after(state, kind, *results, now=1.0, settings=SETTINGS):
    for result in results:
        if kind is FAST:
            state = step(state, result, now, settings)
        else:
            state = step_slow(state, kind, Outcome(result), now, settings)
    return state


UP = after(configured(new_state(0), SETTINGS, 0), FAST, OK)
for _kind in (TRANSACTION, AGENT, COMMAND):
    UP = after(UP, _kind, FILTERS)


@pytest.mark.parametrize(
    ("kind", "results", "verdict"),
    [
        (TRANSACTION, [REFUSES], Verdict.UP),
        (TRANSACTION, [replace(REFUSES, seconds={"banner": 6.0})], Verdict.UP),
        (TRANSACTION, [replace(REFUSES, seconds={"rcpt": 9.0})], Verdict.DOWN),
        (TRANSACTION, [UNFILTERED], Verdict.DOWN),
        (TRANSACTION, [REFUSES, REFUSES], Verdict.DOWN),
        (TRANSACTION, [REFUSES, REFUSES, OK], Verdict.DOWN),
        (TRANSACTION, [REFUSES, REFUSES, OK, REFUSES, OK], Verdict.DOWN),
        (TRANSACTION, [REFUSES, REFUSES, OK, OK], Verdict.UP),
        (TRANSACTION, [ProbeResult(Reason.STALLS, "message")], Verdict.DOWN),
        (TRANSACTION, [GREYLISTED, GREYLISTED, LIMITED, LIMITED], Verdict.UP),
        (TRANSACTION, [REFUSES, REFUSES, LIMITED, NOTHING], Verdict.DOWN),
        (TRANSACTION, [REFUSES, REFUSES, GREYLISTED], Verdict.UP),
        (TRANSACTION, [UNFILTERED, UNFILTERED, GREYLISTED], Verdict.DOWN),
        (TRANSACTION, [UNFILTERED, replace(GREYLISTED, phase="message")], Verdict.DOWN),
        (TRANSACTION, [ProbeResult(Reason.STALLS, "message"), GREYLISTED], Verdict.DOWN),
        (AGENT, [NOTHING, NOTHING], Verdict.UP),
        (AGENT, [ProbeResult(Reason.AGENT_DRAIN), NOTHING], Verdict.DOWN),
        (AGENT, [ProbeResult(Reason.AGENT_DOWN), OK], Verdict.UP),
        (COMMAND, [ProbeResult(Reason.COMMAND_FAILED)], Verdict.UP),
        (COMMAND, [ProbeResult(Reason.COMMAND_FAILED)] * 2 + [OK, OK], Verdict.DOWN),
    ],
)
def test_the_verdict_after_results_of_a_slow_check(kind, results, verdict):
    state = after(UP, kind, *results)
    assert (state.verdict, vote(state)) == (verdict, verdict)


def test_only_the_check_that_failed_brings_a_target_back():
    down = after(UP, TRANSACTION, REFUSES, REFUSES, now=5)
    assert "failed=transaction result=refuses_mail" in describe_change(UP, down)
    state = after(after(down, FAST, DEAD, DEAD), AGENT, OK)
    assert [each.check for each in combined.failures(state)] == [FAST, TRANSACTION]
    state = after(state, FAST, OK, OK, OK)
    assert (state.verdict, state.since, failure(state)) == (Verdict.DOWN, 5, (TRANSACTION, REFUSES))
    assert passed(state) == [FAST, AGENT, COMMAND]
    assert next_interval_seconds(state, SETTINGS) == 3
    assert configured(state, replace(SETTINGS, transaction=None), 9).verdict is Verdict.UP


def test_a_failure_is_confirmed_quickly():
    def pace(*results):
        return combined.next_slow_seconds(after(UP, TRANSACTION, *results), TRANSACTION, SETTINGS)

    assert [pace(), pace(REFUSES), pace(REFUSES, REFUSES)] == [30, 2, 30]
    assert [pace(REFUSES, REFUSES, OK), pace(LIMITED), pace(LIMITED, LIMITED)] == [0.5, 60, 60]


def test_a_target_that_a_reload_added_waits_for_all_checks():
    state = after(configured(new_state(0, added_by_reload=True), SETTINGS, 0), FAST, OK)
    state = after(after(after(state, AGENT, NOTHING), COMMAND, OK), TRANSACTION, REFUSES)
    assert health(state) is Health.PENDING
    assert health(after(state, TRANSACTION, OK)) is Health.UP


def test_only_passed_checks_are_listed():
    steps = ["tcp", "banner", "ehlo", "mail", "rcpt", "gtube", "agent", "command"]
    assert combined.tested(UP, SETTINGS) == steps
    assert "gtube" not in combined.tested(after(UP, TRANSACTION, OK), SETTINGS)
    assert "mail" not in combined.tested(after(UP, TRANSACTION, GREYLISTED), SETTINGS)
    assert "rcpt" not in combined.tested(UP, replace(SETTINGS, transaction=TransactionSettings()))
    assert combined.tested(after(UP, FAST, DEAD, DEAD), SETTINGS) == []


def test_slow_checks_work_without_a_fast_one():
    settings = ProbeSettings(check=Check.NONE, agent=AgentSettings())
    state = configured(new_state(0), settings, 0)
    assert (state.verdict, vote(state), passed(state)) == (Verdict.UP, None, [])
    down = after(state, AGENT, ProbeResult(Reason.AGENT_DOWN), settings=settings)
    assert vote(down) is Verdict.DOWN
    assert combined.noticing_seconds(settings) == 3 + 2 * 5


def test_a_rate_limit_slows_the_fast_check_down_and_removes_nothing():
    states = [after(UP, FAST, *[LIMITED] * count) for count in range(5)]
    assert [next_interval_seconds(state, SETTINGS) for state in states] == [3, 6, 12, 15, 15]
    state = states[2]
    assert lapse(state, 100, SETTINGS).verdict is Verdict.UP
    assert lapse(state, 200, SETTINGS).verdict is Verdict.UNKNOWN
    [warning] = cautions(after(state, FAST, OK, now=300))
    assert describe_warning(warning) == (
        'kind=fast warning=rate_limited text="421 too many connections from us"'
    )
    state = after(state, FAST, OK, now=301)
    assert next_interval_seconds(state, SETTINGS) == 6
    assert cautions(after(state, FAST, OK, now=601)) == []


def test_a_slowed_target_is_not_stuck():
    watched = watch(Target("192.0.2.1", SETTINGS), "", after(UP, FAST, LIMITED), 0)
    assert [watched.is_stuck(watched.holds_seconds + late) for late in (5, 7)] == [False, True]
    assert watched.node == "192.0.2.1"


def test_warnings_are_hidden_while_the_node_is_dead():
    state = step_slow(UP, AGENT, Outcome(NOTHING, Caution.AGENT_UNREACHABLE, "x"), 1, SETTINGS)
    state = after(state, TRANSACTION, LIMITED)
    assert [each.caution for each in cautions(state)] == ["rate_limited", "agent_unreachable"]
    assert cautions(after(state, FAST, DEAD, DEAD)) == []


@pytest.mark.parametrize("change", [{"check": Check.BANNER}, {"port": 26}])
def test_a_changed_check_or_port_keeps_a_dead_node_out(change):
    old, other = Target("192.0.2.1", SETTINGS), Target("192.0.2.2", SETTINGS)
    new = Target("192.0.2.1", replace(SETTINGS, **change))

    def heir(state, target=new):
        heirs = inherited({old.key: state}, [target, other], 5, added_by_reload=True)
        assert list(heirs) == [target.key]
        return heirs[target.key]

    dead = after(UP, FAST, DEAD, DEAD)
    assert health(heir(dead)) is Health.DOWN
    assert (health(heir(UP)), heir(UP).refused_samples) == (Health.PENDING, {Sample.GTUBE})
    assert health(heir(dead, Target("192.0.2.1", ProbeSettings(check=Check.NONE)))) is Health.UP


def test_a_probe_is_overdue_when_it_takes_longer_than_the_last():
    slow = ProbeResult(Reason.OK, seconds={"banner": 6.0})
    watched = watch(Target("192.0.2.1", SETTINGS), "", after(UP, FAST, slow), 0)
    assert [watched.is_overdue(seconds) for seconds in (0.1, 6.2, 6.5)] == [False, False, True]


def test_a_greeting_at_the_timeout_does_not_bring_a_node_back():
    watched = watch(Target("192.0.2.1", SETTINGS), "", after(UP, FAST, DEAD, DEAD), 0)
    results = [ProbeResult(Reason.OK, seconds={"banner": seconds}) for seconds in (9.49, 8)]
    assert [watched.judged(each, 9, {}).reason for each in results] == [Reason.TIMEOUT, Reason.OK]
