"""Parses DNS replies for the client: the RCODE, and the records of a few types."""

import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from rrdns.dns.query import HEADER_OCTETS, read_name
from rrdns.dns.unpacking import unpacked
from rrdns.model.names import Name
from rrdns.model.rrtypes import AAAA, CNAME, DNSKEY, DS, MX, NS, RRSIG, SOA, TXT, A

# The types that are parsed, each with the offset of the name in its RDATA to lowercase, or None.
_READ = {MX: 2, NS: 0, CNAME: 0} | dict.fromkeys((A, AAAA, TXT, DS, DNSKEY, RRSIG, SOA), None)


class Record(NamedTuple):
    """A record; its owner and names in its data are lowercase and in wire format."""

    owner: Name
    rrtype: int
    ttl_seconds: int
    rdata: bytes


@dataclass(frozen=True, slots=True)
class Reply:
    """The RCODE of a reply, and its records."""

    rcode: int
    answer: Sequence[Record]
    authority: Sequence[Record]


def read_reply(message: bytes, wanted: int | None = None) -> Reply | None:
    """Parse a reply, keeping the usual types and the type `wanted`; None if it is malformed."""
    if len(message) < HEADER_OCTETS:
        return None
    flags, questions, answers, authorities = struct.unpack_from("!4H", message, 2)
    position = HEADER_OCTETS
    for _ in range(questions):
        found = read_name(message, position)
        if found is None:
            return None
        position = found[1] + 4
    sections: list[list[Record]] = []
    for count in (answers, authorities):
        sections.append([])
        for _ in range(count):
            found = read_name(message, position)
            if found is None or found[1] + 10 > len(message):
                return None
            owner, at = found
            rrtype, _, ttl, octets = struct.unpack_from("!HHIH", message, at)
            position = at + 10 + octets
            if position > len(message):
                return None
            if rrtype in _READ or rrtype == wanted:
                rdata = unpacked(message, at + 10, position, rrtype)
                if rdata is None:
                    return None
                sections[-1].append(Record(owner, rrtype, ttl, _canonical(rrtype, rdata)))
    return Reply(flags & 15, *sections)


def _canonical(rrtype: int, rdata: bytes) -> bytes:
    before = _READ.get(rrtype)
    return rdata if before is None else rdata[:before] + rdata[before:].lower()


def records(
    reply: Reply, rrtype: int, owner: Name | None = None, *, authority: bool = False
) -> list[tuple[bytes, int]]:
    """Return the RDATA and TTL of the records of a type, in the answer or the authority section.

    With an `owner`, only its records count.
    """
    return [
        (record.rdata, record.ttl_seconds)
        for record in (reply.authority if authority else reply.answer)
        if record.rrtype == rrtype and (owner is None or record.owner == owner)
    ]
