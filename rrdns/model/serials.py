"""SOA serials: 32-bit numbers that wrap around (RFC 1982).

A zone's serial is the Unix time of its last change. So among several servers, the one that changed
last has the newest serial, whatever each served before. A zone may already have a serial ahead of
the clock, such as 2026122301. That serial becomes its `lower_bound`, which shifts the zone's
time-based serials by the same offset on all servers.
"""

from collections.abc import Iterable

_HALF = 1 << 31
_MASK = (1 << 32) - 1
# The start of 2025. A lower bound before this needs no offset: the clock is already past it.
_EPOCH = 1_735_689_600
# Lower bounds derived from served serials are rounded up to a multiple of this, so that servers
# with slightly different serials agree.
_STEP = 1 << 20
_LEAD_SECONDS = 86400


def is_newer(one: int, other: int) -> bool:
    """Return whether a serial comes after another one."""
    return 0 < (one - other & _MASK) < _HALF


def newest(serials: Iterable[int]) -> int | None:
    """Return the serial that comes after all others; None if there are none."""
    latest = None
    for serial in serials:
        latest = serial if latest is None or is_newer(serial, latest) else latest
    return latest


def following(last: int, wanted: int) -> int:
    """Return the serial to serve after `last`: `wanted` if it is newer, else `last` + 1.

    The result is never 0, which some servers treat as a missing serial.
    """
    return wanted if wanted and is_newer(wanted, last) else (last + 1 & _MASK) or 1


def at_time(unix: int, minimum: int) -> int:
    """Return the serial for a change at Unix time `unix`, shifted by the lower bound `minimum`."""
    return unix + max(minimum - _EPOCH, 0) & _MASK


def at_time_after(last: int, unix: int) -> int:
    """Return the serial for a change at Unix time `unix`, given that `last` was served before.

    This is for zones with no stored lower bound. A serial that is ahead of the clock keeps its
    offset, so that a secondary that misses a thousand changes still sees the next one as newer.
    """
    ahead = last - unix & _MASK if is_newer(last, unix) else 0
    # Round the offset up, so that servers with slightly different serials agree.
    steps = max(-((_LEAD_SECONDS - ahead) // _STEP), 0)
    return following(last, unix + steps * _STEP & _MASK)


def lower_bound_above(last: int, minimum: int, unix_now: int) -> int:
    """Return a zone's lower bound for serials, raised if needed to exceed the served `last`.

    If `last` is at most a day ahead, `minimum` is returned unchanged: the clock will catch up.
    """
    if is_newer(last, at_time(unix_now + _LEAD_SECONDS, minimum)):
        return (last // _STEP + 1) * _STEP
    return minimum
