import pytest
from support.worlds.assessments import Assessed

from rrdns.features.cluster.model import ALL, ANY, MAJORITY, Quorum
from rrdns.features.cluster.quorum import decide, disagreement, pooled
from rrdns.model.assessment import Assessment
from rrdns.model.targets import Check, ProbeResult, Reason, TargetKey, Verdict

UP, DOWN, UNKNOWN = Verdict.UP, Verdict.DOWN, Verdict.UNKNOWN
OK, REFUSED, LOCAL = (
    ProbeResult(reason) for reason in (Reason.OK, Reason.UNREACHABLE, Reason.LOCAL)
)
ONE, TWO = (TargetKey(f"192.0.2.{number}", 25, Check.EHLO) for number in (1, 2))


@pytest.mark.parametrize(
    ("quorum", "down_of_four"),
    [
        (ANY, [UP, DOWN, DOWN, DOWN, DOWN]),
        (MAJORITY, [UP, UP, UP, DOWN, DOWN]),
        (ALL, [UP, UP, UP, UP, DOWN]),
        (1, [UP, DOWN, DOWN, DOWN, DOWN]),
        (2, [UP, UP, DOWN, DOWN, DOWN]),
        # A quorum larger than the number of servers means that all of them must vote down.
        (9, [UP, UP, UP, UP, DOWN]),
    ],
)
def test_a_quorum_says_how_many_votes_take_an_address_out(
    quorum: Quorum, down_of_four: list[Verdict]
) -> None:
    verdicts = [decide([DOWN] * down + [UP] * (4 - down), quorum) for down in range(5)]
    assert verdicts == down_of_four
    assert decide([], quorum) is UNKNOWN


def test_more_than_half_of_three_are_two() -> None:
    assert decide([DOWN, UP, UP], MAJORITY) is UP
    assert decide([DOWN, DOWN, UP], MAJORITY) is DOWN


def test_a_target_without_votes_keeps_its_own_state() -> None:
    own = {ONE: Assessed.UP, TWO: Assessed.PENDING}
    ballots = {"a": {ONE: UP}, "b": {ONE: DOWN}, "c": {ONE: DOWN}}
    assert pooled(own, ballots, {}, MAJORITY) == {ONE: Assessed.DOWN, TWO: Assessed.PENDING}
    # Votes on targets that this server does not check are ignored.
    assert pooled({}, ballots, {}, MAJORITY) == {}


def test_servers_disagree_where_votes_differ() -> None:
    assert disagreement(ONE, [{ONE: UP}, {ONE: DOWN}])
    assert not disagreement(ONE, [{ONE: UP}, {ONE: UP}, {}])
    assert not disagreement(TWO, [{ONE: UP}])


@pytest.mark.parametrize(
    ("wanting", "quorum", "is_damped"),
    [("a", "majority", False), ("ab", "majority", True), ("bc", "majority", True),
     ("b", "any", True), ("ad", "majority", False)],
)  # fmt: skip
def test_the_quorum_decides_about_flap_damping(wanting, quorum, is_damped):
    key = TargetKey("192.0.2.1", 25, Check.EHLO)
    own = {key: Assessment(UP, was_busy=True, is_damped="a" in wanting)}
    votes = {name: {key: Verdict.UP} for name in "abc"}
    decided = pooled(own, votes, {name: {key} for name in wanting}, quorum)
    assert decided == {key: Assessment(UP, was_busy=True, is_damped=is_damped)}


@pytest.mark.parametrize(
    ("own", "others", "label"),
    [
        (Assessed.PENDING, UP, "pending"),
        (Assessed.PENDING, DOWN, "down"),
        (Assessment(DOWN, is_pending=True), UP, "down"),
        (Assessment(is_pending=True, is_unchecked=True), UP, "up"),
    ],
)
def test_no_vote_returns_a_target_that_has_yet_to_pass_the_local_checks(own, others, label):
    votes = {"a": {}, "b": {ONE: others}, "c": {ONE: others}}
    assert pooled({ONE: own}, votes, {}, MAJORITY)[ONE].label == label


def test_flap_damping_works_while_all_servers_abstain():
    votes = {"a": {}, "b": {}}
    assert pooled({ONE: Assessed.UP}, votes, {"b": {ONE}}, MAJORITY)[ONE].is_damped
    assert pooled({ONE: Assessed.UP}, votes, {}, MAJORITY) == {ONE: Assessed.UP}
