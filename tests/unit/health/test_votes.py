from dataclasses import replace

import pytest

from rrdns.health.state import TargetState, new_state, unprobed_state
from rrdns.health.votes import is_doubted, is_news, vote
from rrdns.model.targets import (
    Check,
    ProbeResult,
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
        # A single failed check changes neither the state nor the vote.
        (TargetState(UP, 0.0, last=REFUSED), UP),
        (new_state(0.0), None),
        (TargetState(UNKNOWN, 0.0, last=REFUSED), None),
        # The server abstains on a state restored after a restart, and on a target that is never
        # checked.
        (TargetState(DOWN, 0.0), None),
        (unprobed_state(0.0), None),
        (TargetState(DOWN, 0.0, last=LOCAL), None),
    ],
)
def test_only_own_check_results_are_votes(state: TargetState, cast: Verdict | None) -> None:
    assert vote(state) is cast


def test_a_first_failure_and_another_vote_are_news() -> None:
    well, doubted = TargetState(UP, 0.0, last=OK), TargetState(UP, 0.0, failures=1, last=REFUSED)
    twice, dead = replace(doubted, failures=2), TargetState(DOWN, 0.0, failures=3, last=REFUSED)
    assert [is_doubted(state) for state in (well, doubted, dead)] == [False, True, False]
    assert is_news(well, doubted)
    assert not is_news(doubted, twice)
    assert is_news(twice, dead)
