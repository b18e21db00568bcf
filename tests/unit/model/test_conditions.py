"""The condition of an address, from its assessment, its override and its uses by the hosts."""

import pytest

from rrdns.model.assessment import Assessment, Failure
from rrdns.model.conditions import Condition, condition, condition_of, works
from rrdns.model.hosts import Choice, Member
from rrdns.model.targets import Override, ProbeSettings, Target, Verdict

UP, DOWN = Assessment(Verdict.UP), Assessment(Verdict.DOWN)
UNFIT = Assessment(Verdict.DOWN, frozenset({Failure.CERTIFICATE}))


def choice(assessment, **more):
    member = Member("filter1", "primary", Target("192.0.2.1", ProbeSettings()))
    return Choice(member, assessment, selected=False, why="", **more)


@pytest.mark.parametrize(
    ("one", "expected"),
    [
        (choice(UP), Condition.UP),
        (choice(Assessment()), Condition.UNKNOWN),
        (choice(Assessment(is_pending=True)), Condition.PENDING),
        (choice(DOWN), Condition.DOWN),
        (choice(DOWN._replace(is_pending=True)), Condition.DOWN),
        (choice(DOWN._replace(is_full=True)), Condition.DOWN),
        (choice(DOWN._replace(is_full=True), is_full=True), Condition.OVERLOADED),
        (choice(UP._replace(is_damped=True)), Condition.UP),
        (choice(UP._replace(is_damped=True), is_held_out=True), Condition.HELD_OUT),
        (choice(UNFIT), Condition.UNFIT),
        (choice(DOWN._replace(is_draining=True)), Condition.AGENT_DRAINED),
        (choice(UP, override=Override(Verdict.DOWN, 0)), Condition.DRAINED),
        (choice(DOWN, override=Override(Verdict.UP, 0)), Condition.FORCED_UP),
    ],
)
def test_the_condition_for_one_host(one, expected):
    assert condition_of(one) is expected


def test_an_address_is_unfit_only_if_no_host_can_use_its_certificate():
    assert condition(UP, None, [choice(UNFIT), choice(UP)]) is Condition.UP
    assert condition(UP, None, [choice(UNFIT), choice(UNFIT)]) is Condition.UNFIT
    assert condition(UP) is Condition.UP


def test_the_groups_of_conditions():
    assert {each for each in Condition if each.is_drained} == {"drained", "agent_drained"}
    out = {"drained", "agent_drained", "down", "unfit"}
    assert {each for each in Condition if each.is_out} == out
    usable = {"up", "unknown", "overloaded", "forced_up"}
    assert {each for each in Condition if each.is_usable} == usable


@pytest.mark.parametrize(
    ("assessment", "current", "expected"),
    [
        (UP, Condition.DRAINED, True),
        (DOWN, Condition.FORCED_UP, False),
        (DOWN, Condition.OVERLOADED, True),
        (Assessment(), Condition.UNKNOWN, None),
        (DOWN._replace(is_draining=True), Condition.AGENT_DRAINED, True),
        (UNFIT._replace(is_draining=True), Condition.AGENT_DRAINED, False),
    ],
)
def test_whether_an_address_works_does_not_depend_on_a_drain(assessment, current, expected):
    assert works(assessment, current) is expected
