"""Tests how check results set a target's load, kind of failure, drain and flap damping."""

from dataclasses import replace

import pytest

from rrdns.health.combined import configured, step_slow
from rrdns.health.conditions import ConditionTracker
from rrdns.health.state import new_state, step
from rrdns.model.conditions import ORDINARY, Response
from rrdns.model.targets import (
    AgentSettings,
    Check,
    CheckKind,
    Outcome,
    ProbeResult,
    ProbeSettings,
    Reason,
    TargetKey,
)

KEY = TargetKey("192.0.2.1", 25, Check.EHLO)
SETTINGS = ProbeSettings(rise=1, agent=AgentSettings())
FAST = {
    "+": ProbeResult(Reason.OK),
    "f": ProbeResult(Reason.BUSY, "banner", 421),
    "t": ProbeResult(Reason.BUSY, "ehlo", 451),
    "r": ProbeResult(Reason.REJECTED, "banner", 554),
    "s": ProbeResult(Reason.TIMEOUT, "connect"),
    "l": ProbeResult(Reason.LOCAL, "connect"),
}
AGENT = {"A": Reason.OK, "M": Reason.AGENT_DRAIN, "X": Reason.AGENT_DOWN}


def tracked(letters, settings=SETTINGS):
    """Return a tracker fed with one result per letter, a second apart; a space is a minute."""
    tracker, state, now = ConditionTracker(), configured(new_state(0.0), settings, 0.0), 0.0
    for letter in letters:
        now += 60 if letter == " " else 1
        if letter in FAST:
            state = step(state, FAST[letter], now, settings)
        elif letter in AGENT:
            outcome = Outcome(ProbeResult(AGENT[letter]))
            state = step_slow(state, CheckKind.AGENT, outcome, now, settings)
        failed = [KEY] if letter in "ftrs" else []
        tracker.observe({KEY: state}, failed, {KEY: settings}, now)
    return tracker


def condition(letters, settings=SETTINGS):
    return tracked(letters, settings).conditions.get(KEY, ORDINARY)


@pytest.mark.parametrize(
    ("letters", "response"),
    [
        ("tt", Response.DEFERS),
        ("rr", Response.REJECTS),
        ("ss", Response.SILENT),
        ("+X", Response.REJECTS),
        ("+M", Response.ACCEPTS),
        ("+Mss", Response.SILENT),
    ],
)
def test_how_a_target_that_is_down_responds(letters, response):
    found = condition(letters)
    assert (found.response, found.is_draining) == (response, "M" in letters)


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
    found = condition(letters)
    assert (found.is_full, found.was_busy) == (is_full, was_busy)


def test_a_first_pass_does_not_make_a_target_preferred():
    assert condition("ss+", replace(SETTINGS, rise=3)).response is Response.SILENT


def test_a_target_is_unchecked_while_no_check_leaves_this_machine():
    assert [condition(each).is_unchecked for each in (" ", "l", "+l", "l+")] == [0, 1, 0, 0]


def test_a_second_outage_begins_a_hold_unless_damping_is_off_or_the_node_drains():
    assert condition("+ss+ss+").is_damped
    assert not condition("+Mss+ss+A").is_damped
    undamped = tracked("+ss+ss+", replace(SETTINGS, damping=False))
    assert undamped.conditions == {}
    assert undamped.flaps[KEY].is_flapping


def test_holds_are_forgotten_on_request_and_with_their_target():
    tracker = tracked("+ss+ss+")
    tracker.keep_only({KEY})
    assert tracker.conditions[KEY].is_damped
    tracker.forget_flaps([KEY])
    assert (tracker.conditions, tracker.flaps) == ({}, {})
    tracker = tracked("+ff+ff+")
    tracker.keep_only(())
    assert (tracker.conditions, tracker.flaps) == ({}, {})


def test_a_healthy_target_changes_nothing():
    tracker = tracked("+A")
    before = tracker.conditions
    tracker.observe({KEY: step(new_state(0.0), FAST["+"], 1.0, SETTINGS)}, (), {KEY: SETTINGS}, 9.0)
    assert tracker.conditions is before
