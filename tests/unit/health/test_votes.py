"""Tests when a server votes in a cluster, and when it asks the others to check a target."""

import pytest
from support.worlds.assessments import DEFAULTS, fast_state, fast_step, fresh

from rrdns.health.damping import STEADY
from rrdns.health.state import outvoted, undamped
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


def outage(state, at):
    for offset, result in enumerate([REFUSED] * 2 + [OK] * 3):
        state = fast_step(state, result, at + offset)
    return state


def test_an_outvoted_outage_is_no_flapping():
    state = fast_step(fresh(), OK, 0.0)
    for at in (10.0, 20.0, 30.0, 40.0):
        state = outvoted(outage(state, at), at + 5, DEFAULTS)
        assert state.flaps == STEADY
    assert not outage(state, 50.0).assessment.is_damped


def test_an_outvoted_outage_leaves_the_real_ones_on_record():
    state = outage(fast_step(fresh(), OK, 0.0), 10.0)
    state = outvoted(outage(state, 20.0), 25.0, DEFAULTS)
    assert not state.assessment.is_damped
    assert outage(state, 30.0).assessment.is_damped


def test_a_late_notice_does_not_excuse_the_next_outage():
    down = fast_state(DOWN, failures=2, last=REFUSED)
    assert outvoted(down, 1.0, DEFAULTS) is down


def test_a_server_that_was_alone_forgets_all_outages():
    held = outage(outage(fast_step(fresh(), OK, 0.0), 10.0), 20.0)
    down = fast_step(fast_step(held, REFUSED, 30.0), REFUSED, 31.0)
    for before in (held, down):
        after = undamped(before, 32.0, DEFAULTS)
        assert (after.flaps, after.verdict) == (STEADY, before.verdict)
