"""Turns the records of a customer's zone file into servable RRsets, reporting the rest."""

from collections.abc import Iterable, Iterator
from typing import Final

from rrdns.config.report import Place, Report
from rrdns.config.zones import FileRecords
from rrdns.features.hosted_zones.unsupported_records import (
    MORE_SOAS,
    DroppedRRset,
    Sets,
    answerable,
    outside,
)
from rrdns.model.names import Name, Prefix, is_below, labels, to_text
from rrdns.model.rrtypes import CDNSKEY, CDS, DNSKEY, NS, SIGNING_TYPES, SOA, ZONEMD
from rrdns.model.zones import RRset, Soa

# Types that are dropped on import, because they depend on the previous signer's keys or records.
OF_SIGNING: Final = SIGNING_TYPES | {DNSKEY, CDS, CDNSKEY, ZONEMD}


UNSIGNED: Final = (
    "the zone's own signatures are left out, because they do not cover the profile's records:"
    " remove the DS at the parent first, then set `dnssec: true` in the profile"
)
_SHORT: Final = (
    "a TTL of 1 means 'automatic' in a Cloudflare export: change it to 300, or resolvers will"
    " query again every second"
)


def read_records(
    own: Report,
    file: str,
    records: Iterable[FileRecords],
    apex: Name,
    bare: Iterable[Name] = (),
    *,
    is_signed: bool,
) -> tuple[Sets, Soa | None]:
    """Return the servable RRsets of a zone file, and its SOA.

    Errors and omitted records are reported to `own`; `file` is the name for messages. `bare` are
    names that exist without records.
    """
    soa = None
    sets: dict[Prefix, dict[int, RRset]] = {
        owner[: len(owner) - len(apex)]: {} for owner in bare if is_below(owner, apex)
    }
    places: dict[tuple[Name, int], Place] = {}
    left: list[DroppedRRset] = []
    signing: list[Place] = []
    oddities: dict[str, Place] = {}
    for each in records:
        owner, rrtype = each.owner, each.rrset.rrtype
        place = places[owner, rrtype] = Place(each.file, each.line, 1)
        for why in _oddities(each, apex):
            oddities.setdefault(why, place)
        if not is_below(owner, apex):
            left.append(outside(owner, rrtype, apex))
        elif rrtype == SOA and owner == apex:
            soa = soa_of(each.rrset)
            if len(each.rrset.rdatas) > 1:
                left.append(DroppedRRset(owner, SOA, MORE_SOAS))
        elif rrtype in OF_SIGNING:
            signing.append(place)
        else:
            sets.setdefault(owner[: len(owner) - len(apex)], {})[rrtype] = each.rrset
    for why, place in oddities.items():
        own.warning(place, why)
    found, more = answerable(apex, sets)
    for one in (*left, *more):
        report = own.warning if one.is_missed else own.info
        report(places[one.owner, one.rrtype], str(one))
    if soa is None and not own.failed:
        own.error(Place(file, 1, 1), "there is no SOA: a hosted zone must begin with one")
    elif soa is not None and NS not in found.get(b"", {}):
        own.warning(Place(file, 1, 1), "the apex has no NS: the profile's NS records are served")
    if signing and not is_signed:
        own.warning(signing[0], UNSIGNED)
    return found, soa


def _oddities(record: FileRecords, apex: Name) -> Iterator[str]:
    """Yield warnings about an RRset that is served but probably a mistake."""
    if record.rrset.ttl_seconds == 1:
        yield _SHORT
    if b"," in record.owner:
        yield f"{to_text(record.owner)} is read as a single name: put each name on its own line"
    twice = apex[:-1] + apex
    if any(name.endswith(twice) for name in (record.owner, *record.rrset.rdatas)):
        yield f"is a dot missing at the end of a name? It ends in {to_text(twice)}"


def soa_of(rrset: RRset) -> Soa:
    """Parse a zone file's SOA RRset; its serial becomes the lower bound of the served serial."""
    rdata = rrset.rdatas[0]
    names, numbers = rdata[:-20], rdata[-20:]
    end = sum(len(label) + 1 for label in labels(names)) + 1
    serial, refresh, retry, expire, minimum = (
        int.from_bytes(numbers[offset : offset + 4], "big") for offset in range(0, 20, 4)
    )
    return Soa(
        mname=names[:end],
        rname=names[end:],
        rname_in_zone=False,
        serial=serial,
        refresh_seconds=refresh,
        retry_seconds=retry,
        expire_seconds=expire,
        minimum_seconds=minimum,
        ttl_seconds=rrset.ttl_seconds,
        is_serial_given=True,
    )
