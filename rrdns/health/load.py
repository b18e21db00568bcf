"""Detects overload: a node at capacity replies 421 to some checks, and passes others.

Pure functions over a frozen value. Times are arguments, in seconds of one monotonic clock.
`selection/` compares the nodes of a host, and keeps a full node if most others are busy too.
"""

from typing import Final, NamedTuple

from rrdns.model.targets import ProbeResult, Reason

_SERVICE_NOT_AVAILABLE: Final = 421
# A target that has passed no check for this long counts as broken rather than overloaded.
_FULL_SECONDS: Final = 60.0
# A target still counts as recently busy for this long after recovering from a 421.
_BUSY_SECONDS: Final = 300.0


class Load(NamedTuple):
    """The 421 replies of one target.

    - `is_refusing` is true if the last check got a 421.
    - `passed_at` is the time of the last passing check. If the target was up until its first 421,
      it is the time of that 421.
    - `recovered_at` is when a passing check last followed a 421.
    """

    is_refusing: bool = False
    passed_at: float | None = None
    recovered_at: float | None = None

    def is_full(self, now: float) -> bool:
        """Return whether the target's failures are 421 replies between passing checks."""
        return self.passed_at is not None and now - self.passed_at <= _FULL_SECONDS

    @property
    def was_busy(self) -> bool:
        """Whether the target has recovered from a 421 reply within the last few minutes."""
        return self.recovered_at is not None


IDLE: Final = Load()


def observe(load: Load, result: ProbeResult, now: float, *, was_up: bool) -> Load:
    """Return the load record after a fast-check result; IDLE if no recent 421 remains."""
    if load.recovered_at is not None and now - load.recovered_at > _BUSY_SECONDS:
        load = load._replace(recovered_at=None)
    is_refused = result.reason is Reason.BUSY and result.code == _SERVICE_NOT_AVAILABLE
    if is_refused and not result.is_dead_milter:
        passed_at = now if was_up and load.passed_at is None else load.passed_at
        return Load(True, passed_at, load.recovered_at)
    if not result.ok:
        return Load(recovered_at=load.recovered_at)
    if load.is_refusing:
        return Load(False, now, now)
    return load._replace(passed_at=now) if load.was_busy else IDLE
