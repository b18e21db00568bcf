"""Detects stalls of the event loop, and the probe results that a stall invalidates.

Times are arguments, in seconds of one monotonic clock.
"""

from typing import Final

from rrdns.model.targets import ProbeResult, Reason

BEAT_SECONDS: Final = 0.05
LATE_SECONDS: Final = 0.25


class StallDetector:
    """Detects event loop stalls from a heartbeat that is due every BEAT_SECONDS."""

    def __init__(self, now: float) -> None:
        self._due = now + BEAT_SECONDS
        self._late_until = float("-inf")

    @property
    def due(self) -> float:
        """The time at which the next heartbeat is due."""
        return self._due

    def beat(self, now: float) -> float:
        """Record a heartbeat; return its delay in seconds, or 0 if within LATE_SECONDS."""
        late = now - self._due
        self._due = now + BEAT_SECONDS
        if late <= LATE_SECONDS:
            return 0.0
        self._late_until = now
        return late

    def is_late(self, now: float) -> bool:
        """Return whether the loop may be handling delayed events now.

        This is true if the next heartbeat is overdue, or if a very recent one was. After a stall,
        the loop needs a few iterations to work off its backlog.
        """
        return now - self._due > LATE_SECONDS or now - self._late_until <= LATE_SECONDS


def excuses(result: ProbeResult) -> bool:
    """Return whether a late event loop may have caused this result.

    A timeout may have expired before the loop read the reply. A peer that waited too long for a
    command may have sent 421 (RFC 5321, section 3.8), closed or reset the connection. A refused
    connection, and a greeting or reply that rejects us, do not depend on our timing.
    """
    match result.reason:
        case Reason.TIMEOUT | Reason.PROTOCOL | Reason.TLS:
            return True
        case Reason.UNREACHABLE:
            return result.phase != "connect"
        case Reason.BUSY:
            return result.code == 421 and result.phase != "banner"
        case _:
            return False
