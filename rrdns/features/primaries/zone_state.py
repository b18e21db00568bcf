"""The state of one zone from a primary: its last good version, and when to ask for the next.

Times are arguments, in seconds of one clock that does not go back.
"""

from dataclasses import dataclass, replace
from enum import StrEnum

from rrdns.features.primaries.versions import Timers, Version, pack, unpack

_LONGEST_SECONDS = 60
# All primaries have an older serial for so long before it is taken for what their owner wants.
RESTART_SECONDS = 10.0
_NO_TIMERS = Timers(1, 1, 1)


class Standing(StrEnum):
    """How a zone is: `WAITING` for its first transfer, or `LATE` after a failed refresh."""

    CURRENT = "current"
    LATE = "late"
    EXPIRED = "expired"
    WAITING = "waiting"


@dataclass(frozen=True, slots=True)
class PrimaryZone:
    """One zone: `octets` are its last good version, None before the first transfer.

    `good_at` is when a primary last said that this is its version, or had it from its owner, if it
    tells that. `trouble` is what was wrong with the last refresh, and `failures` counts those in a
    row that had no answer. `left_out` names records of the last transfer that no zone can have,
    and `remarks` tell what else of its version is not answered.
    `restart` has an older serial that all primaries have, and since when: the zone may have begun
    anew.
    """

    octets: bytes | None = None
    serial: int | None = None
    timers: Timers = _NO_TIMERS
    good_at: float = 0.0
    trouble: str | None = None
    failures: int = 0
    left_out: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    restart: tuple[int, float] | None = None

    @classmethod
    def of(cls, octets: bytes, good_at: float) -> "PrimaryZone":
        """Return the state of a zone that was kept; raises ValueError where it is damaged."""
        version = unpack(octets)
        return cls(octets, version.serial, version.timers, good_at)

    @property
    def version(self) -> Version | None:
        """The last good version."""
        return None if self.octets is None else unpack(self.octets)

    def is_expired(self, now: float) -> bool:
        """Return whether the version may not be answered any more (RFC 1035, section 3.3.13)."""
        return self.octets is None or now >= self.good_at + self.timers.expire_seconds

    def standing(self, now: float) -> Standing:
        """Return how the zone is, in one word."""
        if self.octets is None:
            return Standing.WAITING
        if self.is_expired(now):
            return Standing.EXPIRED
        return Standing.CURRENT if self.trouble is None else Standing.LATE

    def taken(self, version: Version, now: float) -> "PrimaryZone":
        """Return the state after a new version was accepted."""
        return PrimaryZone(pack(version), version.serial, version.timers, now)

    def confirmed(self, now: float) -> "PrimaryZone":
        """Return the state after a primary said that it has nothing newer."""
        return replace(self, good_at=now, trouble=None, failures=0, restart=None)

    def expiring(self, now: float, seconds: int | None) -> "PrimaryZone":
        """Return the state with the time at which the primary's own version expires, if known."""
        if seconds is None or seconds >= self.timers.expire_seconds:
            return self
        return replace(self, good_at=now + seconds - self.timers.expire_seconds)

    def failed(self, trouble: str, now: float, older: int | None = None) -> "PrimaryZone":
        """Return the state after a refresh that failed.

        `older` is the serial of the primaries if that is why.
        """
        restart = None
        if older is not None:
            same = self.restart is not None and self.restart[0] == older
            restart = self.restart if same else (older, now)
        return replace(self, trouble=trouble, failures=self.failures + 1, restart=restart)

    def begins_anew(self, now: float) -> bool:
        """Return whether any serial of a primary counts.

        That is so after EXPIRE, and after all primaries had the same older serial for a while: then
        the owner has made the zone anew, or went back to a copy of it.
        """
        since = None if self.restart is None else self.restart[1]
        return self.is_expired(now) or (since is not None and now >= since + RESTART_SECONDS)

    def due_at(self, now: float, *, is_owed: bool = False) -> float:
        """Return when to ask next, after a refresh that ended now; EXPIRE is not slept through.

        `is_owed`: a primary has told of a version that did not come yet.
        """
        if not self.failures:
            return now + self.timers.refresh_seconds
        soon = now + min(1 << min(self.failures - 1, 10), _LONGEST_SECONDS)
        if self.octets is None:
            return soon
        retry_at = now + self.timers.retry_seconds
        if is_owed:
            retry_at = min(soon, retry_at)
        if self.restart is not None:
            retry_at = min(retry_at, max(now, self.restart[1] + RESTART_SECONDS))
        expires_at = self.good_at + self.timers.expire_seconds
        return min(retry_at, expires_at) if expires_at > now else retry_at
