"""Whether a server can see its nodes, or is itself cut off.

Rules of this room: pure functions. A server is blind while each check fails on its own machine. A
member of a cluster that lost the others has to know more: whether its own checks can decide alone.
The cause may be its own network; then nodes seem to die one by one, and return one by one.
"""

from collections import Counter
from collections.abc import Collection
from enum import Enum, auto
from typing import NamedTuple

from rrdns.health.state import TargetState
from rrdns.model.targets import Reason, Verdict

# Packets that were lost in a trouble are sent again after one and two seconds.
_CALM_SECONDS = 3.0


class Light(Enum):
    """How much a server sees: no node, the first ones again, or all that there are."""

    DARK = auto()
    DAWN = auto()
    DAY = auto()


class Sight(NamedTuple):
    """What a server sees since a time, in the seconds of the targets' states.

    DARK: no check that ended later passed. DAWN: then the first one did.
    """

    light: Light
    since: float


class Blindness(NamedTuple):
    """Since when a server cannot check any target, in the seconds of their states, and why."""

    since: float
    why: str


def blindness(before: Blindness | None, states: Collection[TargetState]) -> Blindness | None:
    """Return why a server is blind after new results, None if it is not.

    It is once all checks fail on this machine, until one of them gets an answer: a silence may have
    the same cause.
    """
    last = [(state.last, state.last_at or 0.0) for state in states if state.last is not None]
    reasons = Counter(one.text or "" for one, _ in last if one.reason is Reason.LOCAL)
    silent = sum(one.reason is Reason.TIMEOUT for one, _ in last) if before is not None else 0
    if not reasons or reasons.total() + silent < len(last):
        return None
    since = min(at for _, at in last) if before is None else before.since
    return Blindness(since, reasons.most_common(1)[0][0])


def look(before: Sight, states: Collection[TargetState]) -> Sight:
    """Return the sight after new results.

    It is DAY when a check of each target that began well after DAWN has confirmed its verdict.
    """
    if is_nothing_up(states):
        return Sight(Light.DARK, max((state.last_at or 0.0 for state in states), default=0.0))
    sight = before
    if sight.light is Light.DARK:
        passed = [at for state in states if (at := _passed_at(state)) > sight.since]
        if not passed:
            return sight
        sight = Sight(Light.DAWN, min(passed))
    calm = sight.since + _CALM_SECONDS
    if sight.light is Light.DAWN and not any(_is_open(state, calm) for state in states):
        return Sight(Light.DAY, sight.since)
    return sight


def is_nothing_up(states: Collection[TargetState]) -> bool:
    """Return whether all targets that are checked are down: then answers have all, or fallbacks."""
    return all(state.verdict is Verdict.DOWN for state in states if state.last is not None)


def _passed_at(state: TargetState) -> float:
    """Return when the last check ended if it passed, else 0."""
    return state.last_at or 0.0 if state.last is not None and state.last.ok else 0.0


def _is_open(state: TargetState, since: float) -> bool:
    """Return whether no check that began after a time has confirmed the target's verdict yet."""
    if state.last is None:
        return False
    began = (state.last_at or 0.0) - sum(state.last.seconds.values())
    return began <= since or state.last.ok is not (state.fast_verdict is Verdict.UP)
