"""How a key is replaced, and how a zone becomes unsigned: pure steps over the times in key files.

The new key signs beside the old one (double signature, RFC 7583, section 3.2). Once no cache has
anything that the old key alone has signed, CDS names the new one alone. Once the parent has its DS,
and no cache the old DS, the old key goes. The files of the keys say what is done when, so a copy of
them has it too.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from rrdns.features.dnssec.keys import Key, Timing
from rrdns.features.dnssec.records import SHA256, SHA384, ds_rdata, wanted_at_parent
from rrdns.model.errors import RrdnsError
from rrdns.model.names import Name
from rrdns.model.rrtypes import NS
from rrdns.model.zones import Contents

# The time that a DS may be in caches if its TTL is unknown.
UNKNOWN_TTL_SECONDS = 86400
# A change is answered this time after its time at the latest: whole seconds count, and making a
# new table takes a moment.
PUBLISH_SECONDS = 2
# If nobody can look at the parent, a key is taken for one without a DS for so long.
NEW_SECONDS = 30 * 86400
# Other name servers of a zone may answer the old one for so long (Dprp in RFC 7583, section 2).
PROPAGATION_SECONDS = 3600
_POSTPONE_SECONDS = 600


class UnsafeError(RrdnsError):
    """A step that would make a zone bogus, with the reason and what to wait for."""


class ParentState(StrEnum):
    """What the parent zone has, compared with the keys."""

    MATCH = "match"
    MISSING = "missing"
    FOREIGN = "foreign"
    NOT_ASKED = "not asked"


@dataclass(frozen=True, slots=True)
class Parent:
    """The DS records at the parent: their RDATA and TTL, as seen at `at` (unix seconds)."""

    rdatas: frozenset[bytes]
    ttl_seconds: int
    at: int


class Phase(StrEnum):
    """The phase of a change of keys."""

    SIGNED = "signed"
    NEW_KEY = "new key"
    NEW_DS = "new DS"
    OLD_KEY = "old key"
    WITHDRAWING = "withdrawing"
    LEAVING = "leaving"


def has_ds(apex: Name, key: Key, parent: Parent) -> bool:
    """Return whether the parent has a DS of a key, with whatever digest: old ones have SHA-1."""
    start = key.tag.to_bytes(2, "big") + bytes([key.algorithm])
    return any(
        rdata.startswith(start)
        and (rdata[3] not in (SHA256, SHA384) or rdata == ds_rdata(apex, key, rdata[3]))
        for rdata in parent.rdatas
    )


def compare(apex: Name, keys: Sequence[Key], parent: Parent | None) -> ParentState:
    """Return how the parent's DS fit the keys."""
    if parent is None:
        return ParentState.NOT_ASKED
    if not parent.rdatas:
        return ParentState.MISSING
    published = [key for key in keys if key.is_published(parent.at)]
    fits = any(has_ds(apex, key, parent) for key in published)
    return ParentState.MATCH if fits else ParentState.FOREIGN


def phase(keys: Sequence[Key], now: int) -> Phase:
    """Return the phase of a zone's keys."""
    entries = [key for key in keys if key.is_entry_point and key.is_active(now)]
    leaving = [key for key in entries if key.timing.sync_delete is not None]
    if entries and len(leaving) == len(entries):
        ends = all(key.timing.delete is not None for key in entries)
        return Phase.LEAVING if ends else Phase.WITHDRAWING
    if not leaving:
        return Phase.SIGNED
    if any((key.timing.sync_delete or 0) > now for key in leaving):
        return Phase.NEW_KEY
    return Phase.OLD_KEY if all(key.timing.delete for key in leaving) else Phase.NEW_DS


def longest_ttl(contents: Contents) -> int:
    """Return for how many seconds a cache may have what a zone answers now, signatures included."""
    ttls = (rrset.ttl_seconds for types in contents.rrsets.values() for rrset in types.values())
    hosts = (host.ttl_seconds for host in contents.hosts.values())
    return max((contents.soa.ttl_seconds, *ttls, *hosts))


def propagation_seconds(contents: Contents) -> int:
    """Return after which time all name servers of a zone have a change; one has it at once."""
    servers = contents.rrsets.get(b"", {}).get(NS)
    return PROPAGATION_SECONDS if servers is not None and len(servers.rdatas) > 1 else 0


def outdated_seconds(contents: Contents) -> int:
    """Return for how long after a change anybody may still get or have what a zone answers now."""
    return longest_ttl(contents) + propagation_seconds(contents)


def first_timing(contents: Contents, now: int) -> Timing:
    """Return the times of a zone's first key: the parent is told once all have signed answers."""
    ready = now + outdated_seconds(contents) + PUBLISH_SECONDS
    return Timing(created=now, publish=now, activate=now, sync_publish=ready)


def begin_roll(keys: Sequence[Key], old_seconds: int, now: int) -> tuple[Timing, list[Key]]:
    """Return the times of a new key, and the keys whose times change; raises UnsafeError.

    `old_seconds` is the time of `outdated_seconds`: so long, somebody may have answers that the old
    key alone has signed, and the DNSKEY RRset without the new key.
    """
    if (found := phase(keys, now)) is not Phase.SIGNED:
        raise UnsafeError(f"a change is under way ({found}): wait for its end, see dnssec status")
    ready = now + old_seconds + PUBLISH_SECONDS
    made = Timing(created=now, publish=now, activate=now, sync_publish=ready)
    old = [key for key in keys if key.is_active(now)]
    return made, [_with(key, sync_delete=ready) for key in old]


def postponed(keys: Sequence[Key], old_seconds: int, now: int) -> list[Key]:
    """Return the keys whose times change because a name server lacks a new key; mostly none.

    The parent is told of a key once all servers have it, and no cache is without it.
    """
    ready = now + old_seconds + PUBLISH_SECONDS
    before = max((key.timing.sync_publish or 0 for key in keys), default=0)
    # Not each look at the others writes the files anew.
    if before <= now or ready - before < _POSTPONE_SECONDS:
        return []
    return [
        _with(key, **{name: ready})
        for key in keys
        for name in ("sync_publish", "sync_delete")
        if getattr(key.timing, name) == before
    ]


def begin_withdrawal(keys: Sequence[Key], now: int) -> list[Key]:
    """Return the keys with the times by which the parent is asked to remove the DS (RFC 8078)."""
    if (found := phase(keys, now)) is not Phase.SIGNED:
        raise UnsafeError(f"a change is under way ({found}): wait for its end, see dnssec status")
    return [_with(key, sync_delete=now) for key in keys if key.is_active(now)]


def note_ds_seen(keys: Sequence[Key], ttl_seconds: int, now: int) -> list[Key]:
    """Continue when the parent has only the new DS; the old key stays until caches drop the old.

    Said again, it changes nothing. Raises UnsafeError.
    """
    found = phase(keys, now)
    if found is Phase.OLD_KEY:
        return []
    if found is Phase.NEW_KEY:
        ready = max(key.timing.sync_delete or 0 for key in keys)
        message = f"the new key is not in all caches yet: wait {ready - now} s, and then for the DS"
        raise UnsafeError(message)
    if found is not Phase.NEW_DS:
        raise UnsafeError(f"no key waits for its DS ({found}): begin with dnssec roll")
    changed, end = [], now + ttl_seconds + PUBLISH_SECONDS
    for key in keys:
        if key.timing.sync_delete is not None and key.is_active(now):
            changed.append(_with(key, inactive=end, delete=end))
        elif key.is_active(now) and key.timing.ds_publish is None:
            changed.append(_with(key, ds_publish=now))
    return changed


def note_ds_gone(keys: Sequence[Key], ttl_seconds: int, now: int) -> list[Key]:
    """Continue when the parent has no DS; the zone stays signed while caches have the old one.

    Said again, it changes nothing. Raises UnsafeError.
    """
    if (found := phase(keys, now)) is Phase.LEAVING:
        return []
    if found is not Phase.WITHDRAWING:
        raise UnsafeError(f"the zone is not being withdrawn ({found}): begin with dnssec withdraw")
    end = now + ttl_seconds + PUBLISH_SECONDS
    return [_with(key, inactive=end, delete=end) for key in keys if key.is_active(now)]


def check_gone(apex: Name, keys: Sequence[Key], parent: Parent, now: int) -> None:
    """Raise UnsafeError if the parent still has a DS that an operator takes for gone."""
    wanted = wanted_at_parent(keys, now)
    old = [key.tag for key in keys if key not in wanted and has_ds(apex, key, parent)]
    if old or (parent.rdatas and phase(keys, now) is Phase.WITHDRAWING):
        which = f"the DS of the old key {old[0]}" if old else "a DS"
        raise UnsafeError(f"the parent still has {which}: this goes on by itself once that is gone")


def follow_parent(
    apex: Name, keys: Sequence[Key], parent: Parent, ttl_seconds: int, now: int
) -> list[Key]:
    """Return the keys whose times change for what was seen at the parent; mostly none.

    `ttl_seconds` is for how long caches may have the DS that were there before.
    """
    found = phase(keys, now)
    if found is Phase.WITHDRAWING and not parent.rdatas:
        return note_ds_gone(keys, ttl_seconds, now)
    if found is Phase.NEW_DS:
        wanted = wanted_at_parent(keys, now)
        others = [key for key in keys if key.is_active(now) and key not in wanted]
        has_new = all(has_ds(apex, key, parent) for key in wanted)
        if has_new and not any(has_ds(apex, key, parent) for key in others):
            return note_ds_seen(keys, ttl_seconds, now)
    return []


def next_step(keys: Sequence[Key], now: int) -> tuple[str, int | None]:
    """Return the next step in words, and its time (unix seconds, None if unknown)."""
    found = phase(keys, now)
    deletions = (key.timing.delete or 0 for key in keys)
    end = min((time for time in deletions if time > now), default=None)
    if found is Phase.NEW_KEY:
        ready = max(key.timing.sync_delete or 0 for key in keys)
        return "the new key is offered to the parent once it is in all caches", ready
    if found is Phase.NEW_DS:
        return "give the parent the new DS alone (dnssec ds), then: dnssec roll --ds-seen", None
    if found is Phase.OLD_KEY:
        return "the old key goes once its DS is in no cache any more", end
    if found is Phase.WITHDRAWING:
        return "remove the DS at the parent, then: dnssec withdraw --ds-gone", None
    if found is Phase.LEAVING:
        return "the zone becomes unsigned once its DS is in no cache any more", end
    return "nothing to do", None


def parent_step(state: ParentState, keys: Sequence[Key], now: int) -> str | None:
    """Return what is left to do at the parent of a zone whose keys do not change."""
    hand_in = "hand in the DS (dnssec ds) once all name servers sign with this key"
    if state is ParentState.FOREIGN:
        return "the parent has the DS of another key: replace it by this one's (dnssec ds)"
    if state is ParentState.MISSING:
        return hand_in
    is_new = any((key.timing.activate or 0) > now - NEW_SECONDS for key in keys)
    if state is ParentState.MATCH or not is_new:
        return None
    return f"if the parent has no DS yet, {hand_in}"


def _with(key: Key, **times: int) -> Key:
    timing = key.timing
    if timing == Timing():
        # It was in use for ever; as soon as one time is told, the others count too.
        timing = Timing(created=0, publish=0, activate=0)
    return replace(key, timing=replace(timing, **times))
