"""Decides whether the scheduled steps of a rollover or withdrawal may take effect.

Two steps cannot be undone: asking the parent for a new DS, and removing a key. The key files hold
their times (see `rollover`), but the clock alone is no evidence: a name server may never have got
the new key, and the old DS may be back at the parent. So a step that is due is held until a query
confirms it, and its wait starts again when the evidence goes away.

`confirmed` is a time in unix seconds: the steps up to then need no further evidence. Except for
`held` and `has_step_after`, the functions take the keys as `held` returns them.
"""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from rrdns.features.dnssec.keys import Key
from rrdns.features.dnssec.rollover import (
    PUBLISH_SECONDS,
    Parent,
    Phase,
    UnsafeError,
    follow_parent,
    needs_old_key,
    phase,
    with_times,
)
from rrdns.model.names import Name

# The time of a step that is held. It is never written to a key file.
HELD = 2**32 - 1
# A shorter silence, such as a restart, holds a step but does not start its wait again.
SILENCE_SECONDS = 60
# Smaller delays are skipped, so that not every query rewrites the key files.
_POSTPONE_SECONDS = 600


class Decision(NamedTuple):
    """The keys whose times change, and the new value of `confirmed`."""

    changed: Sequence[Key]
    confirmed: int


def has_step_after(keys: Sequence[Key], time: int) -> bool:
    """Return whether a new DS or the removal of a key is scheduled for later than `time`."""
    return max(_new_ds_time(keys), _removal_time(keys)) > time


def held(
    keys: Sequence[Key], confirmed: int, now: int, *, has_peers: bool, has_resolver: bool
) -> tuple[Key, ...]:
    """Return the keys without the step that is due but not confirmed, if there is one.

    A step is held only if its evidence can be had: from other name servers for a new DS, and from
    `dnssec.parent_resolver` for the removal of a key.
    """

    def hold(key: Key, *names: str) -> Key:
        due = [name for name in names if confirmed < (getattr(key.timing, name) or 0) <= now]
        return with_times(key, **dict.fromkeys(due, HELD)) if due else key

    if _removal_time(keys) > confirmed:
        # The parent already has the new DS, so only the removal is left.
        return tuple(
            hold(key, "inactive", "delete") if has_resolver and _is_ending(key) else key
            for key in keys
        )
    if has_peers and _new_ds_time(keys) > confirmed:
        return tuple(hold(key, "sync_publish", "sync_delete") for key in keys)
    return tuple(keys)


def awaits_servers(keys: Sequence[Key], confirmed: int) -> bool:
    """Return whether the request for a new DS still needs an answer from every name server."""
    return _removal_time(keys) <= confirmed < _new_ds_time(keys)


def awaits_parent(keys: Sequence[Key], confirmed: int) -> bool:
    """Return whether the removal of a key still needs a lookup of the parent's DS."""
    return _removal_time(keys) > confirmed


def lacks_key(answer: frozenset[bytes] | None, keys: Sequence[Key], now: int) -> bool:
    """Return whether a name server has answered without the key that the new DS points to."""
    return answer is not None and any(
        key.dnskey not in answer for key in _staying(keys) if key.is_active(now)
    )


def follow_servers(
    keys: Sequence[Key],
    confirmed: int,
    answers: Collection[frozenset[bytes] | None],
    silent_seconds: float,
    old_seconds: int,
    now: int,
) -> Decision:
    """Decide about the new DS, given the DNSKEYs of each other name server (None if silent).

    `silent_seconds` is how long some server has been silent. `old_seconds` is how long caches may
    hold answers without the new key.
    """
    known = [answer for answer in answers if answer is not None]
    if any(lacks_key(answer, keys, now) for answer in known):
        # Ask for the old DS again only if it still works with every server.
        old = {key.dnskey for key in keys if _is_leaving(key, now)}
        can_go_back = all(old & answer for answer in known)
        if can_go_back or awaits_servers(keys, min(confirmed, now)):
            return _start_again(keys, confirmed, old_seconds, now)
    elif awaits_servers(keys, confirmed):
        if len(known) == len(answers):
            return Decision((), now if _new_ds_time(keys) == HELD else confirmed)
        if silent_seconds >= SILENCE_SECONDS:
            # A server that we cannot reach may still answer resolvers, without the new key.
            return _start_again(keys, confirmed, old_seconds, now)
    return Decision((), confirmed)


def follow_copy(
    keys: Sequence[Key], served: frozenset[bytes], old_seconds: int, now: int
) -> Sequence[Key]:
    """Return the keys that change because this server has only now read a rollover's new key.

    The times in copied files are too early if the reload came late: caches still hold this server's
    answers with the DNSKEYs in `served`.
    """
    if phase(keys, now) not in (Phase.NEW_KEY, Phase.NEW_DS):
        return ()
    return follow_servers(keys, now, [served], 0, old_seconds, now).changed


def _start_again(keys: Sequence[Key], confirmed: int, old_seconds: int, now: int) -> Decision:
    """Start the wait for the new key to reach all caches again."""
    before, ready = _new_ds_time(keys), now + old_seconds + PUBLISH_SECONDS
    if now < before < HELD and ready - before < _POSTPONE_SECONDS:
        return Decision((), confirmed)
    changed = []
    for key in keys:
        if _is_leaving(key, now):
            changed.append(with_times(key, sync_delete=ready, inactive=None, delete=None))
        elif key.timing.sync_delete is None and key.timing.sync_publish == before:
            changed.append(with_times(key, sync_publish=ready))
    return Decision(changed, min(confirmed, now))


def follow_lookup(
    apex: Name, keys: Sequence[Key], confirmed: int, parent: Parent, ttl_seconds: int, now: int
) -> Decision:
    """Decide about the old key, given the parent's DS records.

    `ttl_seconds` is how long caches may hold the previous DS records.
    """
    if needs_old_key(apex, keys, parent, now):
        return keep_old_key(keys, confirmed, now)
    if _removal_time(keys) == HELD:
        return Decision((), now)
    return Decision(follow_parent(apex, keys, parent, ttl_seconds, now), confirmed)


def follow_failed_lookup(
    keys: Sequence[Key], confirmed: int, silent_seconds: float, now: int
) -> Decision:
    """Decide about the old key when the parent's DS has been unknown for `silent_seconds`."""
    if awaits_parent(keys, confirmed) and silent_seconds >= SILENCE_SECONDS:
        return keep_old_key(keys, confirmed, now)
    return Decision((), confirmed)


def follow_domains(keys: Sequence[Key], confirmed: int, now: int, *, has_old_ds: bool) -> Decision:
    """Decide about a profile's old key, given whether any of its domains has the old DS."""
    if has_old_ds:
        return keep_old_key(keys, confirmed, now)
    return Decision((), now if _removal_time(keys) == HELD else confirmed)


def keep_old_key(keys: Sequence[Key], confirmed: int, now: int) -> Decision:
    """Cancel the removal of the keys that are still in use."""
    ending = [key for key in keys if _is_ending(key) and key.is_active(now)]
    changed = [with_times(key, inactive=None, delete=None) for key in ending]
    return Decision(changed, min(confirmed, now) if changed else confirmed)


def note_key_seen(keys: Sequence[Key], confirmed: int, now: int) -> int:
    """Return `confirmed` after the operator has vouched for the silent name servers.

    Idempotent. Raises UnsafeError.
    """
    time = _new_ds_time(keys)
    if awaits_servers(keys, confirmed):
        return now if time == HELD else time
    if time <= now and phase(keys, now) not in (Phase.NEW_DS, Phase.OLD_KEY):
        raise UnsafeError("no new key is waiting for a name server: see rrdns dnssec status")
    return confirmed


def note_unchecked_ds(keys: Sequence[Key], now: int) -> int:
    """Return `confirmed` after the operator has vouched for a DS that cannot be looked up."""
    time = _removal_time(keys)
    return now if time == HELD else max(time, now)


def _new_ds_time(keys: Sequence[Key]) -> int:
    """Return when the parent is asked for the DS of the newest key, or 0."""
    return max((key.timing.sync_publish or 0 for key in _staying(keys)), default=0)


def _staying(keys: Sequence[Key]) -> list[Key]:
    return [key for key in keys if key.is_entry_point and key.timing.sync_delete is None]


def _is_leaving(key: Key, now: int) -> bool:
    return key.timing.sync_delete is not None and key.is_active(now)


def _removal_time(keys: Sequence[Key]) -> int:
    """Return when the last rollover or withdrawal removes its old key, or 0."""
    return max((key.timing.delete or 0 for key in keys if _is_ending(key)), default=0)


def _is_ending(key: Key) -> bool:
    """Return whether a rollover or withdrawal has scheduled the removal of a key."""
    timing = key.timing
    return None not in (timing.sync_delete, timing.delete) and timing.inactive == timing.delete
