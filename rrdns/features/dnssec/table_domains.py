"""Compiles the answers to DO queries for a signed profile's domains, as presigned templates."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from rrdns.features.dnssec.model import Signed
from rrdns.features.dnssec.presigned_answers import Kind, PresignedAnswer, Sample, Step, presigned
from rrdns.features.dnssec.presigner import Presigner
from rrdns.features.dnssec.table_denial import denial_of
from rrdns.model.names import MAX_NAME_BYTES, Name, Prefix
from rrdns.model.presignatures import LAYOUT_BYTES
from rrdns.model.rrtypes import DNSKEY, SOA
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import Profile
from rrdns.table.table import UNKNOWN, Branch, Entry, NameEntries, tally
from rrdns.table.templates import (
    SAMPLE_APEXES,
    absent_type,
    encoded_reply_for,
    heads_of,
    type_and_class,
)

# A layout that matches no precomputed signatures, so that the query is passed on to the responder.
_MISS: Final = Entry(
    0,
    (bytes(10),) * 4,
    presigned=PresignedAnswer(bytes(LAYOUT_BYTES), (Step(b"", Kind.END),), 0, 0),
)


def presigned_node(profile: Profile, signed: Signed, plain: NameEntries) -> NameEntries:
    """Return the precompiled answers to DO queries for a profile's domains, from unsigned ones."""
    presigner = Presigner(profile, signed)
    if presigner.layout is None or plain.branch is None:
        return UNKNOWN
    stage = Snapshot(
        {}, {profile.name: profile}, dict.fromkeys(SAMPLE_APEXES, profile), {},
        signed={profile.name: signed},
    )  # fmt: skip
    apexes = [(apex, presigner.presignature(apex)) for apex in SAMPLE_APEXES]
    nodes = {
        prefix: _node(stage, apexes, prefix, node) for prefix, node in plain.branch.nodes.items()
    }
    denial = denial_of(profile.contents, signed, partial(_entry, stage, apexes))
    branch = Branch(plain.branch.prefixes, nodes, plain.branch.cuts, {}, None, denial)
    return NameEntries(nodes[b""].entries, nodes[b""].nodata, branch)


def without_soa(node: NameEntries) -> NameEntries:
    """Return a signed profile's node that passes SOA queries on as misses."""
    key = type_and_class(SOA)
    # The rate limiter recognises a profile by its first entry, so the miss comes last.
    entries = {other: entry for other, entry in node.entries.items() if other != key}
    signed = None if node.signed is None else without_soa(node.signed)
    return replace(node, entries={**entries, key: _MISS}, signed=signed)


def _node(
    stage: Snapshot, apexes: Sequence[tuple[Name, bytes]], prefix: Prefix, plain: NameEntries
) -> NameEntries:
    types = [int.from_bytes(key[:2], "big") for key in plain.entries]
    types += [] if prefix else [DNSKEY]
    entries = {
        type_and_class(rrtype): _entry(stage, apexes, prefix, rrtype) or _MISS for rrtype in types
    }
    if plain.nodata is None:
        return NameEntries(entries, None)
    return NameEntries(entries, _entry(stage, apexes, prefix, absent_type(set(types))))


def _entry(
    stage: Snapshot, apexes: Sequence[tuple[Name, bytes]], prefix: Prefix, rrtype: int
) -> Entry | None:
    """Return the entry for one name and type in all domains; None if there is no template."""
    samples = [
        Sample(
            prefix + apex,
            apex,
            presignature,
            encoded_reply_for(stage, prefix + apex, rrtype, 0, dnssec_ok=True),
        )
        for apex, presignature in apexes
        if len(prefix + apex) <= MAX_NAME_BYTES
    ]
    found = presigned(samples) if samples else None
    if found is None:
        return None
    wire = samples[0].encoded.wire
    return Entry(tally(rrtype, wire[3]), heads_of(wire), presigned=found)
