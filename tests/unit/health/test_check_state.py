"""Tests the states of slow checks, the combined state, and the backoff after a rate limit."""

from dataclasses import replace

import pytest

from rrdns.health.check_state import noticing_seconds, valid_seconds
from rrdns.health.events import change_events
from rrdns.health.state import carried_over, configured, expired, new_state, next_seconds, step
from rrdns.health.watched import WatchedTarget
from rrdns.model.assessment import Failure
from rrdns.model.targets import (
    AgentSettings,
    Caution,
    Check,
    CheckKind,
    CheckWarning,
    CommandSettings,
    Memory,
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
FILTERS = ProbeResult(Reason.OK, memory=Memory(refused=frozenset({Sample.GTUBE}), control=True))
DEAD = ProbeResult(Reason.UNREACHABLE, "connect")
REFUSES = ProbeResult(Reason.REFUSES_MAIL, "rcpt", 451)
UNFILTERED = ProbeResult(Reason.UNFILTERED, "message", 250)
LIMITED = ProbeResult(Reason.RATE_LIMITED, "banner", 421, "too many connections from us")
GREYLISTED = ProbeResult(Reason.GREYLISTED, "rcpt", 450)
NOTHING = ProbeResult(Reason.INCONCLUSIVE)
REJECTS = replace(REFUSES, code=554)
SLOW_LIKE_OTHERS = replace(NOTHING, phase="rcpt", warning=CheckWarning(Caution.SLOW, ""))


def after(state, kind, *results, now=1.0, settings=SETTINGS):
    for result in results:
        proved = replace(result, tested=(str(kind),)) if result.ok else result
        state = step(state, kind, proved, now, settings)
    return state


UP = after(new_state(SETTINGS, 0), FAST, OK)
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
        # A harmless failure lasts while it is seen, and a rejection until its step is reached.
        (TRANSACTION, [ProbeResult(Reason.STALLS, "message"), GREYLISTED], Verdict.UP),
        (TRANSACTION, [REFUSES, REFUSES, replace(NOTHING, phase="mail")], Verdict.UP),
        (TRANSACTION, [REJECTS, REJECTS, replace(NOTHING, phase="mail")], Verdict.DOWN),
        (TRANSACTION, [REJECTS, REJECTS, GREYLISTED], Verdict.UP),
        (TRANSACTION, [ProbeResult(Reason.STALLS, "rcpt"), SLOW_LIKE_OTHERS], Verdict.DOWN),
        (TRANSACTION, [UNFILTERED, REJECTS, REJECTS, GREYLISTED], Verdict.DOWN),
        # A rate limit resets no counter.
        (TRANSACTION, [REFUSES, LIMITED, REFUSES], Verdict.DOWN),
        (TRANSACTION, [REFUSES, REFUSES, OK, LIMITED, OK], Verdict.UP),
        (TRANSACTION, [REFUSES, NOTHING, REFUSES, OK], Verdict.UP),
        (AGENT, [NOTHING, NOTHING], Verdict.UP),
        (AGENT, [ProbeResult(Reason.AGENT_DRAIN), NOTHING], Verdict.DOWN),
        (AGENT, [ProbeResult(Reason.AGENT_DOWN), OK], Verdict.UP),
        (COMMAND, [ProbeResult(Reason.COMMAND_FAILED)], Verdict.UP),
        (COMMAND, [ProbeResult(Reason.COMMAND_FAILED)] * 2 + [OK, OK], Verdict.DOWN),
    ],
)
def test_the_verdict_after_results_of_a_slow_check(kind, results, verdict):
    state = after(UP, kind, *results)
    assert state.verdict is verdict
    # A check that cannot tell keeps no node out, but is no vote for it either.
    abstains = verdict is Verdict.UP and results[-1].cannot_tell
    assert state.assessment.vote is (None if abstains else verdict)


def test_only_the_check_that_failed_brings_a_target_back():
    down = after(UP, TRANSACTION, REFUSES, REFUSES, now=5)
    [(_, event)] = change_events("", UP, down)
    assert "failed=transaction result=refuses_mail" in event
    state = after(after(down, FAST, DEAD, DEAD), AGENT, OK)
    assert list(state.failed) == [FAST, TRANSACTION]
    state = after(state, FAST, OK, OK, OK)
    assert (state.verdict, state.since) == (Verdict.DOWN, 5)
    assert {kind: check.failure for kind, check in state.failed.items()} == {TRANSACTION: REFUSES}
    assert state.tested == ["fast", "agent", "command"]
    assert next_seconds(state, FAST, SETTINGS) == 3
    assert configured(state, replace(SETTINGS, transaction=None), 9).verdict is Verdict.UP


def test_a_failure_is_confirmed_quickly():
    def pace(*results):
        return next_seconds(after(UP, TRANSACTION, *results), TRANSACTION, SETTINGS)

    assert [pace(), pace(REFUSES), pace(REFUSES, REFUSES)] == [30, 2, 10]
    assert [pace(REFUSES, REFUSES, OK), pace(LIMITED), pace(LIMITED, LIMITED)] == [0.5, 60, 60]


def test_a_target_that_a_reload_added_waits_for_all_checks():
    state = after(new_state(SETTINGS, 0, is_pending=True), FAST, OK)
    state = after(after(after(state, AGENT, NOTHING), COMMAND, OK), TRANSACTION, REFUSES)
    assert state.assessment.label == "pending"
    assert after(state, TRANSACTION, OK).assessment.label == "up"


def test_only_passed_checks_are_listed():
    assert UP.tested == ["fast", "transaction", "agent", "command"]
    assert after(UP, TRANSACTION, GREYLISTED).tested == ["fast", "agent", "command"]
    assert after(UP, TRANSACTION, LIMITED).tested == ["fast", "agent", "command"]
    assert after(UP, FAST, DEAD, DEAD).tested == []


@pytest.mark.parametrize("caution", Caution)
def test_most_warnings_mean_that_a_check_cannot_tell(caution):
    state = after(UP, TRANSACTION, replace(OK, warning=CheckWarning(caution, "text")))
    has_passed = caution in (Caution.SLOW, Caution.FILTER_UNTESTED, Caution.COMMAND_WARNING)
    assert (state.verdict, state.assessment.vote) == (
        Verdict.UP,
        Verdict.UP if has_passed else None,
    )


def test_a_rate_limit_shows_that_an_unreachable_node_is_back():
    assert after(UP, FAST, DEAD, DEAD, LIMITED).verdict is Verdict.UNKNOWN
    mute = ProbeResult(Reason.TIMEOUT, "banner")
    assert after(UP, FAST, mute, mute, LIMITED).verdict is Verdict.DOWN


def test_one_deferral_removes_no_node_even_with_fall_1():
    settings = replace(SETTINGS, fall=1)
    assert after(UP, TRANSACTION, REFUSES, settings=settings).verdict is Verdict.UP
    assert after(UP, TRANSACTION, REFUSES, REFUSES, settings=settings).verdict is Verdict.DOWN


def test_a_block_list_does_not_hide_a_dead_filter():
    state = after(UP, TRANSACTION, UNFILTERED, REJECTS)
    assert state.checks[TRANSACTION].failure == UNFILTERED
    assert state.assessment.failures == {Failure.UNFILTERED, Failure.REJECTS}


@pytest.mark.parametrize(
    ("kind", "results", "passed", "failed"),
    [
        (TRANSACTION, [REFUSES] * 2, "fast agent command", "rcpt"),
        (TRANSACTION, [replace(REFUSES, phase="banner")] * 2, "fast agent command", "mail"),
        (TRANSACTION, [replace(UNFILTERED, missed=("eicar",))], "fast agent command", "eicar"),
        (TRANSACTION, [UNFILTERED, REJECTS], "fast agent command", "gtube eicar rcpt"),
        (TRANSACTION, [GREYLISTED], "fast agent command", ""),
        (TRANSACTION, [ProbeResult(Reason.OK, tested=("mail",))], "fast agent command mail", ""),
        (FAST, [DEAD] * 2, "agent command", "fast"),
        # A vote of "up" says it all.
        (TRANSACTION, [ProbeResult(Reason.OK, tested=("mail", "rcpt"))], "", ""),
    ],
)
def test_the_evidence_for_a_cluster(kind, results, passed, failed):
    state = UP
    for result in results:
        state = step(state, kind, result, 1.0, SETTINGS)
    assert state.assessment.evidence[:2] == (set(passed.split()), set(failed.split()))


def test_slow_checks_work_without_a_fast_one():
    settings = ProbeSettings(check=Check.NONE, agent=AgentSettings())
    state = new_state(settings, 0)
    assert (state.verdict, state.assessment.vote, state.tested) == (
        Verdict.UP,
        None,
        [],
    )
    down = after(state, AGENT, ProbeResult(Reason.AGENT_DOWN), settings=settings)
    assert down.assessment.vote is Verdict.DOWN
    assert noticing_seconds(settings) == 3 + 2 * 5


def test_a_rate_limit_slows_the_fast_check_down_and_removes_nothing():
    states = [after(UP, FAST, *[LIMITED] * count) for count in range(5)]
    assert [next_seconds(state, FAST, SETTINGS) for state in states] == [3, 6, 12, 15, 15]
    state = states[2]
    assert expired(state, 100, SETTINGS).verdict is Verdict.UP
    assert expired(state, 200, SETTINGS).verdict is Verdict.UNKNOWN
    warning = CheckWarning(Caution.RATE_LIMITED, "421 too many connections from us")
    assert after(state, FAST, OK, now=300).warnings == [(FAST, warning)]
    state = after(state, FAST, OK, now=301)
    assert next_seconds(state, FAST, SETTINGS) == 6
    assert after(state, FAST, OK, now=601).warnings == []


def test_a_slowed_target_is_not_stuck():
    watched = WatchedTarget(Target("192.0.2.1", SETTINGS), "", after(UP, FAST, LIMITED), 0)
    assert [watched.is_stuck(valid_seconds(SETTINGS) + late) for late in (5, 7)] == [False, True]
    assert watched.node == "192.0.2.1"


def test_warnings_are_hidden_while_the_node_is_dead():
    state = after(UP, AGENT, replace(NOTHING, warning=CheckWarning(Caution.AGENT_UNREACHABLE, "x")))
    state = after(state, TRANSACTION, LIMITED)
    assert [each.caution for _, each in state.warnings] == ["rate_limited", "agent_unreachable"]
    assert after(state, FAST, DEAD, DEAD).warnings == []


@pytest.mark.parametrize("change", [{"check": Check.BANNER}, {"port": 26}])
def test_a_changed_check_or_port_keeps_a_dead_node_out(change):
    old, other = Target("192.0.2.1", SETTINGS), Target("192.0.2.2", SETTINGS)
    new = Target("192.0.2.1", replace(SETTINGS, **change))

    def heir(state, target=new):
        heirs = carried_over({old.key: state}, [target, other], 5, is_reload=True)
        assert heirs[other.key] == new_state(SETTINGS, 5, is_pending=True)
        return heirs[target.key]

    dead = after(UP, FAST, DEAD, DEAD)
    assert heir(dead).assessment.label == "down"
    # A node that works stays in DNS while its new check runs for the first time.
    assert (heir(UP).assessment.label, heir(UP).memory) == ("unknown", UP.memory)
    assert heir(dead, Target("192.0.2.1", ProbeSettings(check=Check.NONE))).assessment.label == "up"


def test_a_probe_is_overdue_when_it_takes_longer_than_the_last():
    slow = ProbeResult(Reason.OK, seconds={"banner": 6.0})
    watched = WatchedTarget(Target("192.0.2.1", SETTINGS), "", after(UP, FAST, slow), 0)
    assert [watched.is_overdue(seconds) for seconds in (0.1, 6.2, 6.5)] == [False, False, True]


def test_a_greeting_at_the_timeout_does_not_bring_a_node_back():
    watched = WatchedTarget(Target("192.0.2.1", SETTINGS), "", after(UP, FAST, DEAD, DEAD), 0)
    results = [ProbeResult(Reason.OK, seconds={"banner": seconds}) for seconds in (9.49, 8)]
    assert [watched.judged(each, 9, {}).reason for each in results] == [Reason.TIMEOUT, Reason.OK]
