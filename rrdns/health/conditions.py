"""Tracks each target's condition (load, flap damping, kind of failure) from its results.

Times are arguments, in seconds of one monotonic clock.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Final, TypeVar

from rrdns.health import combined, damping, load
from rrdns.health.damping import STEADY, Flaps, Observation
from rrdns.health.load import IDLE, Load
from rrdns.health.state import TargetState
from rrdns.model.conditions import ORDINARY, Condition, Response
from rrdns.model.targets import CheckKind, ProbeResult, ProbeSettings, Reason, TargetKey, Verdict

T = TypeVar("T")

# The fast-check failures that count for flap damping. TLS errors are left out: they are not
# intermittent.
FLAP_REASONS: Final = frozenset(
    {Reason.UNREACHABLE, Reason.TIMEOUT, Reason.BUSY, Reason.REJECTED, Reason.PROTOCOL}
)
_SILENT: Final = frozenset(
    {Reason.UNREACHABLE, Reason.TIMEOUT, Reason.PROTOCOL, Reason.STALLS, Reason.LOCAL}
)
_FIRST_PERMANENT_CODE: Final = 500


class ConditionTracker:
    """Tracks the conditions of all targets, storing only those that are not ORDINARY.

    `conditions` and `flaps` are replaced, never changed, so that other threads may read them.
    """

    def __init__(self) -> None:
        self.conditions: Mapping[TargetKey, Condition] = {}
        self.flaps: Mapping[TargetKey, Flaps] = {}
        self._loads: dict[TargetKey, Load] = {}

    def observe(
        self,
        states: Mapping[TargetKey, TargetState],
        failed: Collection[TargetKey],
        settings: Mapping[TargetKey, ProbeSettings],
        now: float,
    ) -> None:
        """Update from new states; `failed` lists the targets with a failure since the last call."""
        flaps: dict[TargetKey, Flaps] = {}
        conditions: dict[TargetKey, Condition] = {}
        for key, state in states.items():
            is_tracked = key in self.flaps or key in self._loads or key in self.conditions
            if key in settings and (is_tracked or key in failed or not _is_fine(state)):
                condition = self._condition(key, state, now)
                if condition.is_draining:
                    # Reboots during maintenance do not count as flapping.
                    flaps[key] = STEADY
                else:
                    is_down = state.verdict is Verdict.DOWN
                    seen = Observation(is_down, key in failed, state.failures > 0)
                    before = self.flaps.get(key, STEADY)
                    flaps[key] = damping.observe(before, seen, now, settings[key])
                is_damped = settings[key].damping and flaps[key].held_until is not None
                conditions[key] = condition._replace(is_damped=is_damped)
        self.flaps = _updated(self.flaps, flaps, STEADY)
        self.conditions = _updated(self.conditions, conditions, ORDINARY)

    def forget_flaps(self, keys: Iterable[TargetKey]) -> None:
        """End flap damping for these targets, and forget their recent failures."""
        steady = dict.fromkeys(keys, STEADY)
        released = {
            key: self.conditions[key]._replace(is_damped=False)
            for key in steady.keys() & self.conditions.keys()
        }
        self.flaps = _updated(self.flaps, steady, STEADY)
        self.conditions = _updated(self.conditions, released, ORDINARY)

    def keep_only(self, keys: Collection[TargetKey]) -> None:
        """Forget all targets except `keys`, after a reload."""
        self.flaps = {key: each for key, each in self.flaps.items() if key in keys}
        self.conditions = {key: each for key, each in self.conditions.items() if key in keys}
        self._loads = {key: each for key, each in self._loads.items() if key in keys}

    def _condition(self, key: TargetKey, state: TargetState, now: float) -> Condition:
        signs = self._loads.pop(key, IDLE)
        if state.last is not None:
            signs = load.observe(signs, state.last, now, was_up=state.verdict is Verdict.UP)
        if signs != IDLE:
            self._loads[key] = signs
        faults = _faults(state)
        response = ORDINARY.response
        if state.verdict is Verdict.DOWN:
            before = self.conditions.get(key, ORDINARY).response
            responses = (_response(each.result, before) for each in faults)
            response = max(responses, default=Response.ACCEPTS)
        is_local = state.last is not None and state.last.reason is Reason.LOCAL
        return Condition(
            response=response,
            is_unchecked=is_local and state.verdict is Verdict.UNKNOWN,
            is_draining=any(map(_is_drain, combined.failures(state))),
            is_full=signs.is_full(now) and all(each.check is CheckKind.FAST for each in faults),
            was_busy=signs.was_busy,
        )


def _is_fine(state: TargetState) -> bool:
    return state.verdict is Verdict.UP and not state.failures


def _is_drain(failure: combined.Failure) -> bool:
    return failure.result is not None and failure.result.reason is Reason.AGENT_DRAIN


def _faults(state: TargetState) -> list[combined.Failure]:
    """Return the checks that are down, except for an agent's drain, which is not a fault."""
    return [each for each in combined.failures(state) if not _is_drain(each)]


def _response(result: ProbeResult | None, before: Response) -> Response:
    if result is not None and result.ok:
        # The target is still down but has passed a check: keep its previous kind of failure, so
        # that it does not rank above other down targets. After a network outage at this server, the
        # other nodes recover a moment later, and preferring this one would send it all mail for a
        # TTL.
        return before
    if result is None or result.reason in _SILENT:
        return Response.SILENT
    # A node whose agent reports down is as bad as one that rejects: it accepts mail without
    # delivering it, so senders do not retry elsewhere.
    if result.reason is Reason.AGENT_DOWN or (result.code or 0) >= _FIRST_PERMANENT_CODE:
        return Response.REJECTS
    return Response.DEFERS


def _updated(
    old: Mapping[TargetKey, T], changes: Mapping[TargetKey, T], blank: T
) -> Mapping[TargetKey, T]:
    """Return `old` merged with `changes`, minus `blank` values; `old` itself if unchanged."""
    if all(old.get(key, blank) == value for key, value in changes.items()):
        return old
    return {key: value for key, value in {**old, **changes}.items() if value != blank}
