from dataclasses import replace

import pytest

from rrdns.features.cluster.quorum import (
    decide,
    disagreement,
    is_doubted,
    is_news,
    pooled,
    pooled_damping,
    vote,
)
from rrdns.health.state import TargetState, new_state, unprobed_state
from rrdns.model.conditions import Condition
from rrdns.model.targets import (
    ALL,
    ANY,
    MAJORITY,
    Check,
    Health,
    ProbeResult,
    Quorum,
    Reason,
    TargetKey,
    Verdict,
)

UP, DOWN, UNKNOWN = Verdict.UP, Verdict.DOWN, Verdict.UNKNOWN
OK, REFUSED, LOCAL = (
    ProbeResult(reason) for reason in (Reason.OK, Reason.UNREACHABLE, Reason.LOCAL)
)
ONE, TWO = (TargetKey(f"192.0.2.{number}", 25, Check.EHLO) for number in (1, 2))


@pytest.mark.parametrize(
    ("state", "cast"),
    [
        (TargetState(UP, 0.0, last=OK), UP),
        (TargetState(DOWN, 0.0, last=REFUSED), DOWN),
        # One failure does not change a verdict, nor a vote.
        (TargetState(UP, 0.0, last=REFUSED), UP),
        (new_state(0.0), None),
        (TargetState(UNKNOWN, 0.0, last=REFUSED), None),
        # From before a restart, and of a target that is never checked.
        (TargetState(DOWN, 0.0), None),
        (unprobed_state(0.0), None),
        (TargetState(DOWN, 0.0, last=LOCAL), None),
    ],
)
def test_only_what_a_server_sees_itself_is_a_vote(state: TargetState, cast: Verdict | None) -> None:
    assert vote(state) is cast


@pytest.mark.parametrize(
    ("quorum", "down_of_four"),
    [
        (ANY, [UP, DOWN, DOWN, DOWN, DOWN]),
        (MAJORITY, [UP, UP, UP, DOWN, DOWN]),
        (ALL, [UP, UP, UP, UP, DOWN]),
        (1, [UP, DOWN, DOWN, DOWN, DOWN]),
        (2, [UP, UP, DOWN, DOWN, DOWN]),
        # A number that is never reached means all.
        (9, [UP, UP, UP, UP, DOWN]),
    ],
)
def test_a_quorum_says_how_many_votes_take_an_address_out(
    quorum: Quorum, down_of_four: list[Verdict]
) -> None:
    found = [decide([DOWN] * down + [UP] * (4 - down), quorum) for down in range(5)]
    assert found == down_of_four
    assert decide([], quorum) is UNKNOWN


def test_more_than_half_of_three_are_two() -> None:
    assert decide([DOWN, UP, UP], MAJORITY) is UP
    assert decide([DOWN, DOWN, UP], MAJORITY) is DOWN


def test_a_target_without_votes_keeps_its_own_state() -> None:
    own = {ONE: Health.UP, TWO: Health.PENDING}
    ballots = [{ONE: UP}, {ONE: DOWN}, {ONE: DOWN}]
    assert pooled(own, ballots, MAJORITY) == {ONE: Health.DOWN, TWO: Health.PENDING}
    # Others' targets are none of ours.
    assert pooled({}, ballots, MAJORITY) == {}


def test_servers_disagree_where_votes_differ() -> None:
    assert disagreement(ONE, [{ONE: UP}, {ONE: DOWN}])
    assert not disagreement(ONE, [{ONE: UP}, {ONE: UP}, {}])
    assert not disagreement(TWO, [{ONE: UP}])


def test_a_first_failure_and_another_vote_are_news() -> None:
    well, doubted = TargetState(UP, 0.0, last=OK), TargetState(UP, 0.0, failures=1, last=REFUSED)
    twice, dead = replace(doubted, failures=2), TargetState(DOWN, 0.0, failures=3, last=REFUSED)
    assert [is_doubted(state) for state in (well, doubted, dead)] == [False, True, False]
    assert is_news(well, doubted)
    assert not is_news(doubted, twice)
    assert is_news(twice, dead)


@pytest.mark.parametrize(
    ("wanting", "quorum", "is_damped"),
    [("a", "majority", False), ("ab", "majority", True), ("bc", "majority", True),
     ("b", "any", True), ("ad", "majority", False)],
)  # fmt: skip
def test_the_quorum_decides_about_flap_damping(wanting, quorum, is_damped):
    key = TargetKey("192.0.2.1", 25, Check.EHLO)
    own = {key: Condition(was_busy=True, is_damped="a" in wanting)}
    votes = {name: {key: Verdict.UP} for name in "abc"}
    found = pooled_damping(own, votes, {name: {key} for name in wanting}, quorum)
    assert found == {key: Condition(was_busy=True, is_damped=is_damped)}
