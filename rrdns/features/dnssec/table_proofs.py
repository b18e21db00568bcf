"""Compiles a signed zone's answers to DO queries, with signatures and NSEC proofs."""

from dataclasses import replace

from rrdns.dns.query import HEADER_BYTES
from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.table_denial import denial_of
from rrdns.model.names import Name
from rrdns.model.rrtypes import DNSKEY
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset, Zone
from rrdns.table.table import Branch, Entry, NameEntries, tally
from rrdns.table.templates import (
    absent_type,
    encoded_reply_for,
    heads_of,
    proved_absence,
    type_and_class,
)
from rrdns.table.variants import answer_counts, signed_bodies

# A placeholder for the unsigned DNSKEY answer, because DNSKEY is precompiled only for DO queries.
_ALONE = Entry(0, (b"", b"", b"", b""))


def signed_node(
    snapshot: Snapshot,
    zone: Zone,
    signed: Signed,
    name: Name,
    plain: NameEntries,
    *,
    with_denial: bool,
) -> NameEntries:
    """Return the table node for DO queries to a name, given its unsigned node.

    Without `with_denial`, the responder answers for names that do not exist.
    """
    alone, apex = alone_signed(snapshot, zone, signed), zone.apex
    types = [int.from_bytes(key[:2], "big") for key in plain.entries]
    entries = {
        type_and_class(rrtype): signed_entry(alone, zone, name, rrtype, entry)
        for rrtype, entry in zip(types, plain.entries.values(), strict=True)
    }
    nodata = None
    if plain.nodata is not None:
        nodata = signed_entry(alone, zone, name, absent_type(set(types)), plain.nodata)
    branch = None
    if plain.branch is not None:
        entries[type_and_class(DNSKEY)] = signed_entry(alone, zone, name, DNSKEY, _ALONE)
        denial = None
        if with_denial:
            denial = denial_of(
                zone.contents,
                signed,
                lambda prefix, rrtype: proved_absence(alone, prefix + apex, apex, rrtype),
            )
        prefixes, cuts = plain.branch.prefixes, plain.branch.cuts
        branch = Branch(prefixes, {}, cuts, {}, None, denial)
    return NameEntries(entries, nodata, branch)


def alone_signed(snapshot: Snapshot, zone: Zone, signed: Signed) -> Snapshot:
    """Return a snapshot that has one zone only, with its signatures."""
    return Snapshot({zone.apex: zone}, {}, {}, snapshot.answers, signed={zone.apex: signed})


def signed_entry(alone: Snapshot, zone: Zone, name: Name, rrtype: int, plain: Entry) -> Entry:
    """Return the precompiled answer to DO queries; it rotates in step with the unsigned answer."""
    body_start = HEADER_BYTES + len(name) + 4
    wires: list[bytes] = []

    def say(step: int) -> bytes:
        wires.append(encoded_reply_for(alone, name, rrtype, step, dnssec_ok=True).wire)
        return wires[-1][body_start:]

    def sign(variant: tuple[bytes, ...]) -> tuple[bytes, ...]:
        return signer.sign(zone.apex, name, RRset(rrtype, ttl_seconds, variant))

    bodies: tuple[bytes, ...]
    counts: tuple[int, ...] = ()
    if plain.rotor < 0:
        bodies = (say(0),)
    else:
        signer = alone.signed[zone.apex].signer
        ttl_seconds = zone.contents.hosts[name[: len(name) - len(zone.apex)]].ttl_of(rrtype)
        variants = alone.answers[name, rrtype].variants
        bodies = signed_bodies(variants, plain.bodies, say, sign)
        counts = answer_counts(variants, signatures=len(sign(variants[0])))
    counters = tally(rrtype, wires[0][3])
    heads = heads_of(wires[0])
    return replace(plain, tally=counters, heads=heads, bodies=bodies, answer_counts=counts)
