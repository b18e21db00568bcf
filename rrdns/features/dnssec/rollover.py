"""Key rollover and withdrawal of DNSSEC, as pure functions over the times in key files.

The new key signs alongside the old one (double signature, RFC 7583, section 3.2). When answers
signed only by the old key have expired from caches, CDS switches to the new key. When the parent
has the new DS and the old DS has expired from caches, the old key is removed. The whole schedule is
in the key files, so a server with a copy of them follows it too. `evidence` decides whether a step
that is due takes effect.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from rrdns.features.dnssec.keys import Key, Timing
from rrdns.features.dnssec.records import SHA256, SHA384, ds_rdata, wanted_at_parent
from rrdns.model.errors import RrdnsError
from rrdns.model.names import Name
from rrdns.model.zones import Contents

# The time that a DS may be in caches if its TTL is unknown.
UNKNOWN_TTL_SECONDS = 86400
# The longest delay until a scheduled change is served: times are whole seconds, and compiling a new
# table takes a moment.
PUBLISH_SECONDS = 2
# If the parent cannot be queried, assume that a key younger than this may still lack its DS.
NEW_SECONDS = 30 * 86400
# The time allowed for a change to reach all name servers of a zone (Dprp in RFC 7583, section 2).
PROPAGATION_SECONDS = 3600


class UnsafeError(RrdnsError):
    """A step was refused because it would make a zone bogus; the message says what to wait for."""


class ParentState(StrEnum):
    """How the DS records at the parent compare with the zone's keys."""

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
    """The phase of a key rollover or of a withdrawal of DNSSEC."""

    SIGNED = "signed"
    NEW_KEY = "new key"
    NEW_DS = "new DS"
    OLD_KEY = "old key"
    WITHDRAWING = "withdrawing"
    LEAVING = "leaving"


def has_ds(apex: Name, key: Key, parent: Parent) -> bool:
    """Return whether the parent has a DS for a key; other digests (SHA-1) match by tag alone."""
    start = key.tag.to_bytes(2, "big") + bytes([key.algorithm])
    return any(
        rdata.startswith(start)
        and (rdata[3] not in (SHA256, SHA384) or rdata == ds_rdata(apex, key, rdata[3]))
        for rdata in parent.rdatas
    )


def compare(apex: Name, keys: Sequence[Key], parent: Parent | None) -> ParentState:
    """Return whether the parent's DS matches a published key, is foreign, missing or unknown."""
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
    """Return the longest TTL in a zone, which bounds how long its signatures stay cached."""
    ttls = (rrset.ttl_seconds for types in contents.rrsets.values() for rrset in types.values())
    hosts = (host.ttl_seconds for host in contents.hosts.values())
    return max((contents.soa.ttl_seconds, *ttls, *hosts))


def propagation_seconds(contents: Contents) -> int:
    """Return the time for a change to reach all name servers of a zone; 0 if there is only one."""
    return PROPAGATION_SECONDS if len(contents.nameservers) > 1 else 0


def outdated_seconds(contents: Contents) -> int:
    """Return for how many seconds after a change resolvers may still see a zone's old answers."""
    return longest_ttl(contents) + propagation_seconds(contents)


def first_timing(contents: Contents, now: int) -> Timing:
    """Return the timing of a first key: it signs now, CDS follows once unsigned answers expire."""
    ready = now + outdated_seconds(contents) + PUBLISH_SECONDS
    return Timing(created=now, publish=now, activate=now, sync_publish=ready)


def begin_roll(keys: Sequence[Key], old_seconds: int, now: int) -> tuple[Timing, list[Key]]:
    """Start a rollover: return the new key's timing and the updated old keys.

    `old_seconds` comes from `outdated_seconds`: for that long, caches may hold answers signed only
    by the old key, or a DNSKEY RRset without the new one. Raises UnsafeError.
    """
    if (current := phase(keys, now)) is not Phase.SIGNED:
        raise UnsafeError(
            f"a key change is in progress ({current}): wait until it ends; see rrdns dnssec status"
        )
    ready = now + old_seconds + PUBLISH_SECONDS
    new_timing = Timing(created=now, publish=now, activate=now, sync_publish=ready)
    old = [key for key in keys if key.is_active(now)]
    return new_timing, [with_times(key, sync_delete=ready) for key in old]


def begin_withdrawal(keys: Sequence[Key], now: int) -> list[Key]:
    """Start a withdrawal: return the keys, updated so that CDS requests removal (RFC 8078)."""
    if (current := phase(keys, now)) is not Phase.SIGNED:
        raise UnsafeError(
            f"a key change is in progress ({current}): wait until it ends; see rrdns dnssec status"
        )
    return [with_times(key, sync_delete=now) for key in keys if key.is_active(now)]


def note_ds_seen(keys: Sequence[Key], ttl_seconds: int, now: int) -> list[Key]:
    """Record that the parent has only the new DS, and return the keys that changed.

    The old key ends when its DS has expired from caches. Idempotent. Raises UnsafeError.
    """
    current = phase(keys, now)
    if current is Phase.OLD_KEY:
        return []
    if current is Phase.NEW_KEY:
        ready = max(key.timing.sync_delete or 0 for key in keys)
        message = (
            f"the new key is not in all caches yet: wait {ready - now} s, then submit the new DS"
        )
        raise UnsafeError(message)
    if current is not Phase.NEW_DS:
        raise UnsafeError(
            f"no rollover is waiting for a new DS ({current}): start one with `rrdns dnssec roll`"
        )
    changed, end = [], now + ttl_seconds + PUBLISH_SECONDS
    for key in keys:
        if key.timing.sync_delete is not None and key.is_active(now):
            changed.append(with_times(key, inactive=end, delete=end))
        elif key.is_active(now) and key.timing.ds_publish is None:
            changed.append(with_times(key, ds_publish=now))
    return changed


def note_ds_gone(keys: Sequence[Key], ttl_seconds: int, now: int) -> list[Key]:
    """Record that the parent has no DS, and return the keys that changed.

    Signing ends when the old DS has expired from caches. Idempotent. Raises UnsafeError.
    """
    if (current := phase(keys, now)) is Phase.LEAVING:
        return []
    if current is not Phase.WITHDRAWING:
        raise UnsafeError(
            f"the zone is not being withdrawn ({current}): begin with `rrdns dnssec withdraw`"
        )
    end = now + ttl_seconds + PUBLISH_SECONDS
    return [with_times(key, inactive=end, delete=end) for key in keys if key.is_active(now)]


def needs_old_key(apex: Name, keys: Sequence[Key], parent: Parent, now: int) -> bool:
    """Return whether the parent has a DS that must be gone before a key change can end."""
    if phase(keys, now) in (Phase.WITHDRAWING, Phase.LEAVING):
        return bool(parent.rdatas)
    return any(has_ds(apex, key, parent) for key in _leaving(keys, now))


def _leaving(keys: Sequence[Key], now: int) -> list[Key]:
    """Return the keys that still sign, although CDS no longer asks for their DS."""
    return [
        key
        for key in keys
        if key.is_active(now) and key.timing.sync_delete is not None
        if key.timing.sync_delete <= now
    ]


def check_gone(apex: Name, keys: Sequence[Key], parent: Parent, now: int) -> None:
    """Raise UnsafeError if the parent still has a DS that the operator declared removed."""
    if needs_old_key(apex, keys, parent, now):
        old = [key.tag for key in _leaving(keys, now) if has_ds(apex, key, parent)]
        which = f"the DS of the old key {old[0]}" if old else "a DS"
        raise UnsafeError(
            f"the parent still has {which}: rrdns continues automatically once that DS is removed"
        )


def follow_parent(
    apex: Name, keys: Sequence[Key], parent: Parent, ttl_seconds: int, now: int
) -> list[Key]:
    """Advance a rollover or withdrawal if the parent's DS allows; return the changed keys.

    `ttl_seconds` is how long caches may hold the previous DS records.
    """
    current = phase(keys, now)
    if current is Phase.WITHDRAWING and not parent.rdatas:
        return note_ds_gone(keys, ttl_seconds, now)
    if current is Phase.NEW_DS:
        wanted = wanted_at_parent(keys, now)
        others = [key for key in keys if key.is_active(now) and key not in wanted]
        has_new = all(has_ds(apex, key, parent) for key in wanted)
        if has_new and not any(has_ds(apex, key, parent) for key in others):
            return note_ds_seen(keys, ttl_seconds, now)
    return []


def next_step(keys: Sequence[Key], now: int) -> tuple[str, int | None]:
    """Return the next step in words, and its time (unix seconds, None if unknown)."""
    current = phase(keys, now)
    deletions = (key.timing.delete or 0 for key in keys)
    end = min((time for time in deletions if time > now), default=None)
    if current is Phase.NEW_KEY:
        ready = max(key.timing.sync_delete or 0 for key in keys)
        return "the new DS can be submitted once the new key is in all caches", ready
    if current is Phase.NEW_DS:
        return (
            "replace the DS at the parent with the new one from `dnssec ds`, then run `dnssec roll"
            " --ds-seen`"
        ), None
    if current is Phase.OLD_KEY:
        return "the old key is removed once its DS has expired from caches", end
    if current is Phase.WITHDRAWING:
        return "remove the DS at the parent, then run `dnssec withdraw --ds-gone`", None
    if current is Phase.LEAVING:
        return "the zone becomes unsigned once its DS has expired from caches", end
    return "nothing to do", None


def parent_step(state: ParentState, keys: Sequence[Key], now: int) -> str | None:
    """Return advice about the DS at the parent for a zone outside a rollover, or None."""
    hand_in = "submit the DS from `dnssec ds` once all name servers sign with this key"
    if state is ParentState.FOREIGN:
        return "the parent has the DS of another key: replace it with the output of `dnssec ds`"
    if state is ParentState.MISSING:
        return hand_in
    is_new = any((key.timing.activate or 0) > now - NEW_SECONDS for key in keys)
    if state is ParentState.MATCH or not is_new:
        return None
    return f"if the parent has no DS yet, {hand_in}"


def with_times(key: Key, **times: int | None) -> Key:
    """Return a key with these fields of its `Timing` replaced."""
    timing = key.timing
    if timing == Timing():
        # A key without any times is always active. That default ends once any time is set, so set
        # explicit start times too.
        timing = Timing(created=0, publish=0, activate=0)
    return replace(key, timing=replace(timing, **times))
