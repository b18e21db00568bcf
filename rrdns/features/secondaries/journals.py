"""The change journals of hosted zones, used to answer IXFR queries (RFC 1995)."""

from collections.abc import Mapping

from rrdns.features.secondaries.differences import difference, followed
from rrdns.features.secondaries.model import NO_CHANGES, Change, Journal
from rrdns.model.names import Name
from rrdns.model.packed_zones import contents_of, differing_sets
from rrdns.model.shards import differing
from rrdns.model.zone_map import packed_zones
from rrdns.model.zones import Zone

# Limits for all journals together. Journals are meant for small changes, but editing a profile
# changes every zone at once.
MAX_RECORDS = 50_000
MAX_ZONES = 1000

Journals = Mapping[Name, Journal]


def noted(journals: Journals, old: Mapping[Name, Zone], new: Mapping[Name, Zone]) -> Journals:
    """Return the journals updated with the zones' changes; the same object if unchanged.

    The result is ordered by last change, and the oldest journals are dropped to fit the limits.
    """
    before, now = packed_zones(old), packed_zones(new)
    changed = [apex for apex in differing(before, now) if apex in before and apex in now]
    if len(changed) > MAX_ZONES:
        return journals
    updated = dict(journals)
    for apex in changed:
        change = _change(apex, before[apex], now[apex])
        if change is not None:
            updated[apex] = followed(updated.pop(apex, NO_CHANGES), change)
    return journals if updated == journals else _bounded(updated)


def _change(apex: Name, old: bytes, new: bytes) -> Change | None:
    """Return the difference of two packed zones; None if the SOA is equal or one expired."""
    before, now = contents_of(old), contents_of(new)
    soas = before.soa.rdata(apex), now.soa.rdata(apex)
    if soas[0] == soas[1] or before.is_partial or now.is_partial:
        return None
    return Change(*soas, *difference(*differing_sets(old, new)))


def _bounded(journals: dict[Name, Journal]) -> Journals:
    records = sum(journal.records for journal in journals.values())
    for apex in list(journals):
        if records <= MAX_RECORDS and len(journals) <= MAX_ZONES:
            break
        records -= journals.pop(apex).records
    return journals
