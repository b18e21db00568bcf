"""Parses DNS replies for the client: the RCODE, and the records of a few types."""

import struct
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from rrdns.dns.query import HEADER_BYTES, read_name
from rrdns.dns.unpacking import unpacked
from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, CNAME, DNSKEY, DS, MX, NS, RRSIG, SOA, TXT, A

# The types that are parsed, each with the offset of the name in its RDATA to lowercase, or None.
_READ = {MX: 2, NS: 0, CNAME: 0} | dict.fromkeys((A, AAAA, TXT, DS, DNSKEY, RRSIG, SOA), None)
_AUTHORITATIVE = 0x0400


class Record(NamedTuple):
    """A record; its owner and names in its data are lowercase and in wire format."""

    owner: Name
    rrtype: int
    ttl_seconds: int
    rdata: bytes


@dataclass(frozen=True, slots=True)
class ParsedReply:
    """The RCODE of a reply, its records, and its AA flag."""

    rcode: int
    answer: Sequence[Record]
    authority: Sequence[Record]
    additional: Sequence[Record] = field(default=(), compare=False)
    authoritative: bool = field(default=False, compare=False)


def read_reply(message: bytes, wanted: int | None = None) -> ParsedReply | None:
    """Parse a reply, keeping the usual types and the type `wanted`; None if it is malformed."""
    if len(message) < HEADER_BYTES:
        return None
    flags, questions, answers, authorities, additionals = struct.unpack_from("!5H", message, 2)
    position = HEADER_BYTES
    for _ in range(questions):
        found = read_name(message, position)
        if found is None:
            return None
        position = found[1] + 4
    sections: list[list[Record]] = []
    for count in (answers, authorities):
        section = _read_section(message, position, count, wanted)
        if section is None:
            return None
        sections.append(section[0])
        position = section[1]
    # A malformed additional section does not invalidate the answer.
    additional, _ = _read_section(message, position, additionals, wanted) or ([], 0)
    return ParsedReply(
        flags & 15, sections[0], sections[1], additional, bool(flags & _AUTHORITATIVE)
    )


def _read_section(
    message: bytes, position: int, count: int, wanted: int | None
) -> tuple[list[Record], int] | None:
    """Return a section's records and the offset after it; None if it is malformed."""
    section = []
    for _ in range(count):
        found = read_name(message, position)
        if found is None or found[1] + 10 > len(message):
            return None
        owner, at = found
        rrtype, _, ttl, size_bytes = struct.unpack_from("!HHIH", message, at)
        position = at + 10 + size_bytes
        if position > len(message):
            return None
        if rrtype in _READ or rrtype == wanted:
            rdata = unpacked(message, at + 10, position, rrtype)
            if rdata is None:
                return None
            section.append(Record(owner, rrtype, ttl, _canonical(rrtype, rdata)))
    return section, position


def _canonical(rrtype: int, rdata: bytes) -> bytes:
    before = _READ.get(rrtype)
    return rdata if before is None else rdata[:before] + rdata[before:].lower()


def records(
    reply: ParsedReply, rrtype: int, owner: Name | None = None, *, authority: bool = False
) -> list[tuple[bytes, int]]:
    """Return the RDATA and TTL of the records of a type, in the answer or the authority section.

    With an `owner`, only its records count.
    """
    return [
        (record.rdata, record.ttl_seconds)
        for record in (reply.authority if authority else reply.answer)
        if record.rrtype == rrtype and (owner is None or record.owner == owner)
    ]
