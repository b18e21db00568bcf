"""Assessments and target states for tests."""

from rrdns.health.check_state import CheckState
from rrdns.health.state import TargetState, assessed, new_state, step
from rrdns.model.assessment import Assessment
from rrdns.model.targets import CheckKind, ProbeSettings, Verdict

DEFAULTS = ProbeSettings()


class Assessed:
    """The plain assessments."""

    UP = Assessment(Verdict.UP)
    UNKNOWN = Assessment()
    PENDING = Assessment(is_pending=True)
    DOWN = Assessment(Verdict.DOWN)
    ALL = (UP, UNKNOWN, PENDING, DOWN)


def fresh(now=0.0, is_pending=False, settings=DEFAULTS):
    return new_state(settings, now, is_pending=is_pending)


def fast_step(state, result, now, settings=DEFAULTS):
    return step(state, CheckKind.FAST, result, now, settings)


def fast_state(verdict, since=0.0, **fields):
    """Return the state of a target that has only a fast check, with these fields."""
    check = CheckState(verdict, **fields)
    state = TargetState(since, Assessment(verdict), {CheckKind.FAST: check})
    return assessed(state, since, DEFAULTS)


def labels(assessments):
    return {key: assessment.label for key, assessment in assessments.items()}
