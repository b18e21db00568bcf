"""The records in a transfer of a zone, with the present addresses of its hosts.

A signed zone also has its keys, its NSEC chain and all signatures. Where another zone of this
server begins below it, it has the delegation that the chain proves.
"""

from collections.abc import Iterator
from dataclasses import replace

from rrdns.dns.places import Place, cut_above, find_place, rrsets_at
from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.rrsets import nsec_of, signature_of
from rrdns.model.names import ROOT, Name, Prefix, suffix_offsets
from rrdns.model.rrtypes import AAAA, NS, SOA, A
from rrdns.model.serials import at_time, is_newer
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset
from rrdns.table.serials.numbering import floor_of

Owned = tuple[Prefix, RRset]


def zone_at(snapshot: Snapshot, apex: Name) -> Place | None:
    """Return our zone or filtered domain of this name; None: it is neither."""
    place = find_place(snapshot, apex, A)
    return place if place is not None and place.apex == apex else None


def soa_of(place: Place) -> RRset:
    """Return the SOA of a zone as secondaries get it.

    Its serial also follows new signatures; each domain of a profile has its own.
    """
    soa = place.contents.soa
    if place.signed is not None:
        since = at_time(place.signed.signer.since(place.apex), floor_of(place.contents))
        soa = replace(soa, serial=since) if is_newer(since, soa.serial) else soa
    return RRset(SOA, soa.ttl_seconds, (soa.rdata(place.apex),))


def records(snapshot: Snapshot, place: Place) -> Iterator[Owned]:
    """Yield each RRset of a zone with its owner below the apex, but not the SOA.

    A host has all addresses that are selected now, whatever its `max_answers`.
    """
    if place.signed is not None:
        yield from _signed(snapshot, place, place.signed)
        return
    for owner, types in place.contents.rrsets.items():
        for rrset in types.values():
            yield owner, rrset
    yield from _addresses(snapshot, place)


def _addresses(snapshot: Snapshot, place: Place) -> Iterator[Owned]:
    for owner, host in place.contents.hosts.items():
        for rrtype in (A, AAAA):
            selected = snapshot.answers[host.name, rrtype].selection.for_secondaries
            rdatas = tuple(dict.fromkeys(member.target.packed for member in selected))
            if rdatas:
                yield owner, RRset(rrtype, host.ttl_of(rrtype), rdatas)


def _signed(snapshot: Snapshot, place: Place, signed: Signed) -> Iterator[Owned]:
    yield b"", signature_of(place, signed, b"", soa_of(place))
    for owner, rrset in (*_static(snapshot, place, signed), *_addresses(snapshot, place)):
        yield owner, rrset
        # The NS records of a delegation and its glue are the child's (RFC 4035, section 2.2).
        is_delegation = owner in signed.delegations and rrset.rrtype == NS
        if not is_delegation and cut_above(place.contents, owner, rrset.rrtype) is None:
            yield owner, signature_of(place, signed, owner, rrset)
    for link in signed.links:
        nsec = nsec_of(snapshot, place, link)
        yield link.owner, nsec
        yield link.owner, signature_of(place, signed, link.owner, nsec)


def _static(snapshot: Snapshot, place: Place, signed: Signed) -> Iterator[Owned]:
    """Yield the static records of a zone, but for those that another zone of ours hides."""
    for owner in place.contents.rrsets:
        if not any(owner[at:] in signed.delegations for at in suffix_offsets(owner + ROOT)):
            for rrset in rrsets_at(place, owner).values():
                yield owner, rrset
    for owner, delegation in signed.delegations.items():
        child = zone_at(snapshot, owner + place.apex)
        servers = None if child is None else child.contents.rrsets.get(b"", {}).get(NS)
        for rrset in filter(None, (servers, delegation)):
            yield owner, rrset
