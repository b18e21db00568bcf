"""The differences between two versions of a zone, and the journal of the last changes."""

from collections.abc import Iterable, Mapping, Sequence

from rrdns.features.secondaries.model import Change, Journal
from rrdns.model.names import Prefix
from rrdns.model.zones import RRset

# Size limits of an IXFR journal, which need only cover the last minutes of changes. Beyond these
# limits an AXFR is faster.
MAX_RECORDS = 20_000
MAX_CHANGES = 1000
_SERIAL = slice(-20, -16)

Rrsets = Mapping[tuple[Prefix, int], RRset]
Owned = tuple[Prefix, RRset]


def serial_of(soa: bytes) -> int:
    """Return the serial in the RDATA of a SOA."""
    return int.from_bytes(soa[_SERIAL], "big")


def difference(old: Rrsets, new: Rrsets) -> tuple[tuple[Owned, ...], tuple[Owned, ...]]:
    """Return the records removed and the records added between two versions of a zone.

    An RRset whose TTL changed is removed and added as a whole (RFC 2181, section 5.2).
    """
    return _without(old, new), _without(new, old)


def _without(one: Rrsets, other: Rrsets) -> tuple[Owned, ...]:
    missing = []
    for key, rrset in one.items():
        counterpart = other.get(key)
        if counterpart is rrset:
            continue
        rdatas = rrset.rdatas
        if counterpart is not None and counterpart.ttl_seconds == rrset.ttl_seconds:
            there = frozenset(counterpart.rdatas)
            rdatas = tuple(rdata for rdata in rdatas if rdata not in there)
        if rdatas:
            missing.append((key[0], RRset(rrset.rrtype, rrset.ttl_seconds, rdatas)))
    return tuple(missing)


def apply(old: Rrsets, removed: Iterable[Owned], added: Iterable[Owned]) -> Rrsets | None:
    """Apply a change to a zone; None if it removes a missing record or adds a duplicate."""
    new = dict(old)
    for owner, gone in removed:
        key = owner, gone.rrtype
        existing = new.pop(key, None)
        if existing is None or not set(gone.rdatas) <= set(existing.rdatas):
            return None
        left = tuple(rdata for rdata in existing.rdatas if rdata not in gone.rdatas)
        if left:
            new[key] = RRset(existing.rrtype, existing.ttl_seconds, left)
    for owner, more in added:
        key = owner, more.rrtype
        existing = new.get(key)
        if existing is not None and not set(more.rdatas).isdisjoint(existing.rdatas):
            return None
        before = () if existing is None else existing.rdatas
        new[key] = RRset(more.rrtype, more.ttl_seconds, (*before, *more.rdatas))
    return new


def followed(journal: Journal, change: Change) -> Journal:
    """Return the journal with `change` appended and the oldest changes trimmed to fit."""
    changes, records = journal.changes, journal.records
    if changes and changes[-1].after != change.before:
        # The change does not continue from the journal's last SOA, so start a new journal.
        changes, records = (), 0
    changes, records = (*changes, change), records + _records(change)
    while records > MAX_RECORDS or len(changes) > MAX_CHANGES:
        records -= _records(changes[0])
        changes = changes[1:]
    return Journal(changes, records)


def _records(change: Change) -> int:
    return sum(len(rrset.rdatas) for _, rrset in (*change.removed, *change.added))


def since(journal: Journal, serial: int, soa: bytes) -> Sequence[Change] | None:
    """Return the changes from `serial` up to the current SOA, given as RDATA.

    Returns None if the journal does not cover that range.
    """
    changes = journal.changes
    if not changes or changes[-1].after != soa:
        return None
    for index, change in enumerate(changes):
        if serial_of(change.before) == serial:
            return changes[index:]
    return None
