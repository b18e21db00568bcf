"""Tests which nodes are witnesses against a suspect, and what holds without one."""

from dataclasses import replace

import pytest

from rrdns.health import witnesses
from rrdns.health.check_state import CheckState
from rrdns.health.state import new_state, with_fast
from rrdns.model.targets import (
    Caution,
    CheckWarning,
    Memory,
    ProbeResult,
    ProbeSettings,
    Reason,
    Sample,
    Target,
    TransactionSettings,
    Verdict,
)

SETTINGS = ProbeSettings(transaction=TransactionSettings(samples=tuple(Sample)))
UNFILTERED = ProbeResult(Reason.UNFILTERED, "message", 250, missed=("eicar",))
CONTROL = ProbeResult(Reason.REFUSES_MAIL, "message", 554)
POSTMASTER = ProbeResult(Reason.REFUSES_MAIL, "rcpt", 554)
STATE = new_state(SETTINGS, 0.0)
SUSPECTS = {
    "unknown": STATE,
    "filtered": replace(STATE, memory=Memory(frozenset({"gtube"}), control=True)),
    "after-queue": replace(STATE, memory=Memory(control=True)),
    "new": new_state(SETTINGS, 0.0, is_pending=True),
}


def passed(steps):
    return ProbeResult(Reason.OK, tested=tuple(steps.split()))


@pytest.mark.parametrize(
    ("failure", "suspect", "steps", "is_witness"),
    [
        (UNFILTERED, "new", "rcpt control eicar", True),
        (UNFILTERED, "new", "rcpt control gtube", False),
        (POSTMASTER, "unknown", "mail rcpt", True),
        (POSTMASTER, "unknown", "mail", False),
        (CONTROL, "filtered", "rcpt control gtube", True),
        (CONTROL, "filtered", "rcpt", False),
        # This node accepts everything, so its filter may be dead.
        (CONTROL, "filtered", "rcpt control", False),
        (CONTROL, "unknown", "rcpt control", False),
        (CONTROL, "after-queue", "rcpt control", True),
        (CONTROL, "new", "rcpt control", True),
    ],
)
def test_a_witness_has_passed_what_the_suspect_fails(failure, suspect, steps, is_witness):
    assert witnesses.is_witness(passed(steps), failure, SUSPECTS[suspect]) is is_witness


def test_only_reachable_nodes_with_the_same_check_are_compared():
    default = ProbeSettings(transaction=TransactionSettings(is_implicit=True))
    others = {
        Target("2001:db8::2", SETTINGS): STATE,
        Target("192.0.2.2", SETTINGS): STATE,
        Target("192.0.2.3", SETTINGS): with_fast(STATE, CheckState(Verdict.DOWN)),
        Target("192.0.2.4", default): new_state(default, 0.0),
        Target("192.0.2.5", ProbeSettings()): new_state(ProbeSettings(), 0.0),
    }
    groups = witnesses.comparable(Target("192.0.2.1", SETTINGS), others)
    assert [[each.address for each in group] for group in groups] == [
        ["192.0.2.2"],
        ["2001:db8::2"],
    ]


def test_a_suspect_asks_its_successors_first_and_no_node_that_failed():
    lasts = {1: passed("rcpt"), 2: None, 4: POSTMASTER, 5: passed("rcpt")}
    checks = {Target(f"192.0.2.{n}", SETTINGS): CheckState(last=last) for n, last in lasts.items()}
    asked = witnesses.likely_witnesses(Target("192.0.2.3", SETTINGS), STATE, checks, POSTMASTER)
    assert [each.address[-1] for each in asked] == ["5", "1", "2"]


def test_with_test_messages_the_successor_that_passed_last_is_asked_first():
    checks = {
        Target(f"192.0.2.{n}", SETTINGS): CheckState(last=passed("control gtube"), last_at=n)
        for n in range(11, 40)
    }
    asked = witnesses.likely_witnesses(Target("192.0.2.10", SETTINGS), STATE, checks, CONTROL)
    assert [each.address[-2:] for each in asked[:3]] == ["22", "21", "20"]


def test_a_node_that_a_witness_has_removed_does_not_excuse_another():
    warned = ProbeResult(Reason.OK, warning=CheckWarning(Caution.CONTROL_REJECTED, ""))
    assert list(map(witnesses.rejects_too, (warned, CONTROL, None))) == [True, False, False]


@pytest.mark.parametrize(
    ("suspected", "earlier", "is_shared", "stands"),
    [
        (CONTROL, None, False, False),
        (CONTROL, CONTROL, False, True),
        (CONTROL, CONTROL, True, False),
        (CONTROL, POSTMASTER, False, False),
        (CONTROL, UNFILTERED, False, False),
        (UNFILTERED, None, False, False),
        (UNFILTERED, CONTROL, False, False),
        (UNFILTERED, UNFILTERED, True, True),
    ],
)
def test_without_a_witness_the_earlier_comparison_stands(suspected, earlier, is_shared, stands):
    result = ProbeResult(Reason.OK, suspected=suspected)
    judged = witnesses.without_witness(result, CheckState(failure=earlier), is_shared=is_shared)
    assert judged == (replace(suspected, by_memory=True) if stands else result)


def test_a_node_that_begins_to_reject_everything_does_not_show_that_its_filter_is_back():
    result = ProbeResult(Reason.OK, suspected=CONTROL, by_memory=True)
    judged = witnesses.without_witness(result, CheckState(failure=UNFILTERED), is_shared=True)
    assert judged.reason is Reason.INCONCLUSIVE
