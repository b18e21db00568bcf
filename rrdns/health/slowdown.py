"""Backs off the health checks of a target that rate-limits the checker.

Times are arguments, in seconds of one monotonic clock.
"""

from dataclasses import dataclass
from typing import Final

from rrdns.model.targets import ProbeResult, Reason

# Backoff stops at this interval, so that a dead node is still detected. If the configured interval
# is more than half of this value, it is doubled only once.
_LONGEST_INTERVAL_SECONDS: Final = 15.0
_RECOVERY_SECONDS: Final = 300.0


@dataclass(frozen=True, slots=True)
class Slowdown:
    """The factor on a check's interval, when it last changed, and the reply that caused it."""

    factor: int
    changed_at: float
    reply: str


def next_slowdown(
    before: Slowdown | None, result: ProbeResult, now: float, interval_seconds: float
) -> Slowdown | None:
    """Return the backoff after a result, or None for the normal interval.

    A rate-limit reply doubles the factor, and five minutes without one halve it.
    """
    if result.reason is Reason.RATE_LIMITED:
        factor = 1 if before is None else before.factor
        if factor == 1 or interval_seconds * factor < _LONGEST_INTERVAL_SECONDS:
            factor *= 2
        return Slowdown(factor, now, f"{result.code} {result.text}")
    if before is None or now - before.changed_at < _RECOVERY_SECONDS:
        return before
    return Slowdown(before.factor // 2, now, before.reply) if before.factor > 2 else None


def slowed_seconds(interval_seconds: float, slowdown: Slowdown | None) -> float:
    """Return a health check's interval, lengthened by the backoff after rate limiting."""
    if slowdown is None:
        return interval_seconds
    longest = max(2 * interval_seconds, _LONGEST_INTERVAL_SECONDS)
    return min(interval_seconds * slowdown.factor, longest)
