"""Tests when a server votes in a cluster, and when it asks the others to check a target."""

import pytest
from support.worlds.assessments import fast_state, fresh

from rrdns.model.targets import Check, ProbeResult, ProbeSettings, Reason, Verdict

UP, DOWN, UNKNOWN = Verdict.UP, Verdict.DOWN, Verdict.UNKNOWN
OK, REFUSED, LOCAL = (
    ProbeResult(reason) for reason in (Reason.OK, Reason.UNREACHABLE, Reason.LOCAL)
)


@pytest.mark.parametrize(
    ("state", "cast"),
    [
        (fast_state(UP, 0.0, last=OK), UP),
        (fast_state(DOWN, 0.0, last=REFUSED), DOWN),
        # A single failed check changes neither the state nor the vote.
        (fast_state(UP, 0.0, last=REFUSED), UP),
        (fresh(0.0), None),
        (fast_state(UNKNOWN, 0.0, last=REFUSED), None),
        # The server abstains on a state restored after a restart, and on a target that is never
        # checked.
        (fast_state(DOWN, 0.0), None),
        (fresh(settings=ProbeSettings(check=Check.NONE)), None),
        (fast_state(DOWN, 0.0, last=LOCAL), None),
    ],
)
def test_only_own_check_results_are_votes(state, cast):
    assert state.assessment.vote is cast


def test_a_first_failure_raises_doubt():
    well, doubted = fast_state(UP, last=OK), fast_state(UP, failures=1, last=REFUSED)
    dead = fast_state(DOWN, failures=3, last=REFUSED)
    assert [state.is_doubted for state in (well, doubted, dead)] == [False, True, False]
