"""Tests how check results set a target's load, kind of failure, drain and flap damping."""

from dataclasses import replace

import pytest

from rrdns.health.state import new_state, overridden, step
from rrdns.model.assessment import Failure
from rrdns.model.targets import (
    AgentSettings,
    CheckKind,
    ProbeResult,
    ProbeSettings,
    Reason,
    Verdict,
)

SETTINGS = ProbeSettings(rise=1, agent=AgentSettings())
FAST = {
    "+": ProbeResult(Reason.OK),
    "f": ProbeResult(Reason.BUSY, "banner", 421),
    "t": ProbeResult(Reason.BUSY, "ehlo", 451),
    "r": ProbeResult(Reason.REJECTED, "banner", 554),
    "s": ProbeResult(Reason.TIMEOUT, "connect"),
    "h": ProbeResult(Reason.TIMEOUT, "banner"),
    "l": ProbeResult(Reason.LOCAL, "connect"),
}
AGENT = {"A": Reason.OK, "M": Reason.AGENT_DRAIN, "X": Reason.AGENT_DOWN}


def tracked(letters, settings=SETTINGS):
    """Return the state after one result per letter, a second apart; a space is a minute.

    ``D`` is an operator's drain, and ``U`` its end.
    """
    state, now = new_state(settings, 0.0), 0.0
    for letter in letters:
        now += 60 if letter == " " else 1
        if letter in FAST:
            state = step(state, CheckKind.FAST, FAST[letter], now, settings)
        elif letter in AGENT:
            state = step(state, CheckKind.AGENT, ProbeResult(AGENT[letter]), now, settings)
        elif letter != " ":
            state = overridden(state, Verdict.DOWN if letter == "D" else None, now, settings)
    return state


def condition(letters, settings=SETTINGS):
    return tracked(letters, settings).assessment


@pytest.mark.parametrize(
    ("letters", "failures"),
    [
        ("tt", {Failure.DEFERS}),
        ("rr", {Failure.REJECTS}),
        ("ss", {Failure.UNREACHABLE}),
        ("hh", {Failure.STALLS}),
        ("+X", {Failure.KEEPS}),
        ("+Xtt", {Failure.KEEPS, Failure.DEFERS}),
        ("+M", set()),
        ("+Mss", {Failure.UNREACHABLE}),
    ],
)
def test_how_a_target_that_is_down_fails(letters, failures):
    assessment = condition(letters)
    assert (assessment.failures, assessment.is_draining) == (failures, "M" in letters)


@pytest.mark.parametrize(
    ("letters", "is_full", "was_busy"),
    [
        ("+ff", True, False),
        ("+ff+", True, True),
        ("+f+ +ff", True, True),
        ("ff", False, False),
        ("+ff f", False, False),
        ("+tt", False, False),
        ("+f+ss", False, True),
        ("+ffX", False, False),
        ("+f+     +", False, False),
    ],
)
def test_signs_of_load(letters, is_full, was_busy):
    assessment = condition(letters)
    assert (assessment.is_full, assessment.was_busy) == (is_full, was_busy)


def test_a_first_pass_does_not_make_a_target_preferred():
    assert condition("ss+", replace(SETTINGS, rise=3)).failures == {Failure.UNREACHABLE}


def test_a_target_is_unchecked_while_no_check_leaves_this_machine():
    assert [condition(each).is_unchecked for each in (" ", "l", "+l", "l+")] == [0, 1, 0, 0]


def test_a_second_outage_begins_a_hold_unless_damping_is_off_or_the_node_drains():
    assert condition("+ss+ss+").is_damped
    assert not condition("+Mss+ss+A").is_damped
    undamped = tracked("+ss+ss+", replace(SETTINGS, damping=False))
    assert not undamped.assessment.is_damped
    assert undamped.flaps.is_flapping


def test_an_override_ends_a_hold_and_failures_under_it_do_not_count():
    assert not condition("+ss+ss+D").is_damped
    assert not condition("+Dss+ss+U+").is_damped


def test_a_healthy_result_changes_nothing():
    before = tracked("+A")
    assert step(before, CheckKind.FAST, FAST["+"], 9.0, SETTINGS).assessment is before.assessment
