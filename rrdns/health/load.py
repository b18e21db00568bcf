"""Signs of load: a node that is full says 421 to some checks, and passes others in between.

Pure functions over a frozen value; docs/health.md states the rules. Times are arguments, in seconds
of one monotonic clock. `selection/` compares the nodes of a host.
"""

from typing import Final, NamedTuple

from rrdns.model.targets import ProbeResult, Reason

_SERVICE_NOT_AVAILABLE: Final = 421
# A target that passed no check for longer is broken rather than full.
_FULL_SECONDS: Final = 60.0
# So long a 421 counts as a sign of load, once the target has recovered from it.
_BUSY_SECONDS: Final = 300.0


class Load(NamedTuple):
    """The 421 replies of one target.

    `is_refusing`: its last check got one. `passed_at` is the time of its last passing check since
    its first 421, or just before that. `recovered_at` is when a pass last followed a 421.
    """

    is_refusing: bool = False
    passed_at: float | None = None
    recovered_at: float | None = None

    def is_full(self, now: float) -> bool:
        """Return whether the target's failures are 421 replies between passing checks."""
        return self.passed_at is not None and now - self.passed_at <= _FULL_SECONDS

    @property
    def was_busy(self) -> bool:
        """Whether the target recovered from a 421 in the last minutes."""
        return self.recovered_at is not None


IDLE: Final = Load()


def observe(load: Load, result: ProbeResult, now: float, *, was_up: bool) -> Load:
    """Return the record after a result of the fast check; it is IDLE when nothing is left of it."""
    if load.recovered_at is not None and now - load.recovered_at > _BUSY_SECONDS:
        load = load._replace(recovered_at=None)
    if result.reason is Reason.BUSY and result.code == _SERVICE_NOT_AVAILABLE:
        passed_at = now if was_up and load.passed_at is None else load.passed_at
        return Load(True, passed_at, load.recovered_at)
    if not result.ok:
        return Load(recovered_at=load.recovered_at)
    if load.is_refusing:
        return Load(False, now, now)
    return load._replace(passed_at=now) if load.was_busy else IDLE
