"""Overrides the times in key files where they would leave a zone without a signing key.

BIND writes `Inactive` and `Delete` when it creates a key, because it will generate the successor
itself. rrdns does not, and the parent's DS still points to the old key. So a key keeps signing
until another one has replaced it.
"""

from collections.abc import Sequence
from dataclasses import replace

from rrdns.features.dnssec.keys import Key, Timing

# Once a new key has been active this long, the parent is assumed to have its DS.
TAKEN_OVER_SECONDS = 7 * 86400


def lasting(keys: Sequence[Key], now: int) -> tuple[Key, ...]:
    """Return a zone's keys, dropping any times that would leave the zone without signatures.

    End times written by `rollover` always apply: it sets them only after the parent's DS changed.
    """
    early = too_early(keys, now)
    if early is not None:
        # Activate the key now: signing early is harmless, but without a key nothing is served.
        timing = replace(early.timing, publish=0, activate=0)
        return tuple(replace(key, timing=timing) if key is early else key for key in keys)
    needed = [*_needed(_alike(keys, is_entry, now), now) for is_entry in (True, False)]
    return tuple(_endless(key) if key in needed else key for key in keys)


def too_early(keys: Sequence[Key], now: int) -> Key | None:
    """If every key activates in the future (a slow clock), return the earliest; otherwise None."""
    coming = [key for key in keys if key.timing.activate is not None]
    if len(coming) < len(keys) or any(_since(key) <= now for key in coming):
        return None
    return min(coming, key=lambda key: (not key.is_entry_point, _since(key)), default=None)


def _alike(keys: Sequence[Key], is_entry_point: bool, now: int) -> list[Key]:
    """Return the KSKs (or the ZSKs) whose activation time has passed, newest first."""
    begun = [
        key
        for key in keys
        if key.is_entry_point is is_entry_point
        and (key.timing == Timing() or key.timing.activate is not None)
        and _since(key) <= now
    ]
    return sorted(begun, key=_since, reverse=True)


def _needed(begun: Sequence[Key], now: int) -> list[Key]:
    """Return the keys that must keep signing past the end time in their files."""
    has_taken_over = bool(begun) and _since(begun[0]) <= now - TAKEN_OVER_SECONDS
    return [key for key in begun[: 1 if has_taken_over else 2] if _is_planned(key.timing)]


def _since(key: Key) -> int:
    return key.timing.activate or 0


def _is_planned(timing: Timing) -> bool:
    """Return whether a key's end time was set in advance, not by an rrdns key rollover."""
    if timing.inactive is None and timing.delete is None:
        return False
    return timing.inactive != timing.delete or timing.sync_delete is None


def _endless(key: Key) -> Key:
    return replace(key, timing=replace(key.timing, inactive=None, delete=None, sync_delete=None))
