"""Produces the records of an outgoing zone transfer, with the hosts' current addresses.

A signed zone also includes its keys, its NSEC chain and all signatures. If this server also serves
a child zone, the transfer includes the delegation that the NSEC chain refers to.
"""

from collections.abc import Iterator
from dataclasses import replace

from rrdns.dns.places import NameLocation, cut_above, find_place, rrsets_at
from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.rrsets import nsec_of, signature_of
from rrdns.model.names import ROOT, Name, Prefix, suffix_offsets
from rrdns.model.rrtypes import AAAA, NS, SOA, A
from rrdns.model.serials import is_newer
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset
from rrdns.table.serials.numbering import signing_serial

Owned = tuple[Prefix, RRset]


def zone_at(snapshot: Snapshot, apex: Name) -> NameLocation | None:
    """Return the zone or filtered domain with this apex, or None if there is none."""
    place = find_place(snapshot, apex, A)
    return place if place is not None and place.apex == apex else None


def soa_of(snapshot: Snapshot, place: NameLocation) -> RRset:
    """Return the SOA of a zone as sent to secondaries.

    In a signed zone the serial also rises when signatures are renewed, so the domains of one
    profile can have different serials.
    """
    soa = place.contents.soa
    if place.signed is not None:
        since = signing_serial(snapshot, place.apex, place.signed, place.contents)
        soa = replace(soa, serial=since) if is_newer(since, soa.serial) else soa
    return RRset(SOA, soa.ttl_seconds, (soa.rdata(place.apex),))


def records(snapshot: Snapshot, place: NameLocation) -> Iterator[Owned]:
    """Yield each RRset of a zone except the SOA, with its owner relative to the apex.

    Hosts get all currently selected addresses, regardless of `max_answers`.
    """
    if place.signed is not None:
        yield from _signed(snapshot, place, place.signed)
        return
    for owner, types in place.contents.rrsets.items():
        for rrset in types.values():
            yield owner, rrset
    yield from _addresses(snapshot, place)


def _addresses(snapshot: Snapshot, place: NameLocation) -> Iterator[Owned]:
    for owner, host in place.contents.hosts.items():
        for rrtype in (A, AAAA):
            selected = snapshot.answers[host.name, rrtype].selection.for_secondaries
            rdatas = tuple(dict.fromkeys(member.target.packed for member in selected))
            if rdatas:
                yield owner, RRset(rrtype, host.ttl_of(rrtype), rdatas)


def _signed(snapshot: Snapshot, place: NameLocation, signed: Signed) -> Iterator[Owned]:
    yield b"", signature_of(place, signed, b"", soa_of(snapshot, place))
    for owner, rrset in (*_static(snapshot, place, signed), *_addresses(snapshot, place)):
        yield owner, rrset
        # Delegation NS records and glue belong to the child zone and are not signed (RFC 4035,
        # section 2.2).
        is_delegation = owner in signed.delegations and rrset.rrtype == NS
        if not is_delegation and cut_above(place.contents, owner, rrset.rrtype) is None:
            yield owner, signature_of(place, signed, owner, rrset)
    for link in signed.links:
        nsec = nsec_of(snapshot, place, link)
        yield link.owner, nsec
        yield link.owner, signature_of(place, signed, link.owner, nsec)


def _static(snapshot: Snapshot, place: NameLocation, signed: Signed) -> Iterator[Owned]:
    """Yield a zone's static records; a child zone on this server appears as a delegation."""
    for owner in place.contents.rrsets:
        if not any(owner[at:] in signed.delegations for at in suffix_offsets(owner + ROOT)):
            for rrset in rrsets_at(place, owner).values():
                yield owner, rrset
    for owner, delegation in signed.delegations.items():
        child = zone_at(snapshot, owner + place.apex)
        servers = None if child is None else child.contents.rrsets.get(b"", {}).get(NS)
        for rrset in filter(None, (servers, delegation)):
            yield owner, rrset
