"""Which of the times in key files count: a zone never loses its last key by one of them.

BIND writes `Inactive` and `Delete` into a file when it makes the key, because it will make the next
key itself. Here nobody does, and the parent goes on pointing to the old one. So a key signs until
another one has taken its place.
"""

from collections.abc import Sequence
from dataclasses import replace

from rrdns.features.dnssec.keys import Key, Timing

# After this time a new key has taken the place of the old one: the parent has its DS by then.
TAKEN_OVER_SECONDS = 7 * 86400


def lasting(keys: Sequence[Key], now: int) -> tuple[Key, ...]:
    """Return a zone's keys without those times that would leave it without signatures.

    What `rollover` writes counts always: it ends a key when the parent is known to point elsewhere.
    """
    early = too_early(keys, now)
    if early is not None:
        # A key that signs too early does no harm; without one, nothing is answered.
        timing = replace(early.timing, publish=0, activate=0)
        return tuple(replace(key, timing=timing) if key is early else key for key in keys)
    needed = [
        key for is_entry in (True, False) for key in _needed(_alike(keys, is_entry, now), now)
    ]
    return tuple(_endless(key) if key in needed else key for key in keys)


def too_early(keys: Sequence[Key], now: int) -> Key | None:
    """Return the key that signs first if none may sign yet: mostly, the clock is late."""
    coming = [key for key in keys if key.timing.activate is not None]
    if len(coming) < len(keys) or any(_since(key) <= now for key in coming):
        return None
    return min(coming, key=lambda key: (not key.is_entry_point, _since(key)), default=None)


def _alike(keys: Sequence[Key], is_entry_point: bool, now: int) -> list[Key]:
    """Return the keys of one role that signed at some time, the latest first."""
    begun = [
        key
        for key in keys
        if key.is_entry_point is is_entry_point
        and (key.timing == Timing() or key.timing.activate is not None)
        and _since(key) <= now
    ]
    return sorted(begun, key=_since, reverse=True)


def _needed(begun: Sequence[Key], now: int) -> list[Key]:
    """Return the keys that have to stay, although their files say when they end."""
    has_taken_over = bool(begun) and _since(begun[0]) <= now - TAKEN_OVER_SECONDS
    return [key for key in begun[: 1 if has_taken_over else 2] if _is_planned(key.timing)]


def _since(key: Key) -> int:
    return key.timing.activate or 0


def _is_planned(timing: Timing) -> bool:
    """Return whether the end was written in advance, and not by `rollover`."""
    if timing.inactive is None and timing.delete is None:
        return False
    return timing.inactive != timing.delete or timing.sync_delete is None


def _endless(key: Key) -> Key:
    return replace(key, timing=replace(key.timing, inactive=None, delete=None, sync_delete=None))
