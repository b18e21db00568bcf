"""Encodes replies; only this module imports dnslib.

dnslib encodes the RDATA of NS, CNAME, PTR and MX. The header, the question and the OPT are written
here, because dnslib would set RA and add a question. Compression has its own rules: see `_Buffer`.
"""

import struct
from dataclasses import dataclass
from typing import Any

import dnslib

from rrdns.dns.query import FLAG_DO, FLAG_RD, HEADER_BYTES, MAX_POINTER, Query, opt_of
from rrdns.model import names
from rrdns.model.names import Name
from rrdns.model.rrtypes import CLASS_IN, CNAME, MX, NS, OPT, PTR, SOA

MAX_MESSAGE_BYTES = 65535

_FLAG_QR = 0x8000
_FLAG_AA = 0x0400
_FLAG_TC = 0x0200
# Only types of RFC 1035 may have compressed names (RFC 3597, section 4).
_COMPRESSED = frozenset({NS, CNAME, PTR, MX, SOA})


@dataclass(frozen=True, slots=True)
class Record:
    """One resource record; `rdata` is uncompressed.

    `rname_in_owner`: the RNAME of this SOA ends in the owner name and is written with a pointer
    to it, so that the replies for all domains of a profile have the same bytes.
    """

    owner: Name
    rrtype: int
    ttl_seconds: int
    rdata: bytes
    rname_in_owner: bool = False
    rrclass: int = CLASS_IN


@dataclass(frozen=True, slots=True)
class Reply:
    """A reply before it is encoded; `ede` is the INFO-CODE of an extended error (RFC 8914)."""

    rcode: int
    authoritative: bool = False
    answer: tuple[Record, ...] = ()
    authority: tuple[Record, ...] = ()
    additional: tuple[Record, ...] = ()
    ede: int | None = None


# --- Encoding a reply in wire format ----------------------------------------------------------


class _Buffer(dnslib.DNSBuffer):  # type: ignore[misc]
    """dnslib's buffer with our rule of compression (RFC 1035, section 4.1.4).

    Owner names may point to any earlier name, names in RDATA only to names after the question.
    Otherwise RDATA would have the letter case of the client's QNAME, and the replies for two
    domains of one profile would differ in more than offsets. `pointers` has the offsets of all
    pointers.
    """

    def __init__(self, header: bytes, question: bytes) -> None:
        super().__init__(header + question)
        self.offset = len(self.data)
        self.pointers: list[int] = []
        self.in_question: dict[tuple[bytes, ...], int] = {}
        if question:
            name = question[:-4].lower()
            labels = tuple(names.labels(name))
            for index, offset in enumerate(names.suffix_offsets(name)):
                self.in_question[labels[index:]] = HEADER_BYTES + offset
            del self.in_question[()]

    def encode_owner(self, owner: Name) -> None:
        """Write the owner name of a record."""
        self._encode(tuple(names.labels(owner)), self.in_question)

    def encode_name(self, name: Any) -> None:
        """Write a name inside RDATA; dnslib's record classes call this."""
        self._encode(tuple(name.label), {})

    def encode_in_rdata(self, name: Name) -> None:
        """Write a wire-format name inside RDATA."""
        self._encode(tuple(names.labels(name)), {})

    def encode_below_owner(self, name: Name, owner: Name) -> None:
        """Write a name that ends in `owner`, with a pointer in place of the owner."""
        for label in names.labels(name[: len(name) - len(owner)]):
            self._label(label)
        self.encode_owner(owner)

    def _encode(self, labels: tuple[bytes, ...], offsets: dict[tuple[bytes, ...], int]) -> None:
        key = tuple(map(bytes.lower, labels))
        for label in labels:
            # The question comes first: the target of an owner name's pointer must not depend on
            # the names in a profile's RDATA.
            pointer = offsets.get(key) or self.names.get(key)
            if pointer:
                self.pointers.append(self.offset)
                self.pack("!H", 0xC000 | pointer)
                return
            if self.offset <= MAX_POINTER:
                self.names[key] = self.offset
            self._label(label)
            key = key[1:]
        self.append(b"\0")

    def _label(self, label: bytes) -> None:
        self.append(bytes([len(label)]) + label)


@dataclass(frozen=True, slots=True)
class EncodedReply:
    """A complete reply in wire format, of any size, and the offsets of its pointers."""

    wire: bytes
    pointers: tuple[int, ...]


def encode_records(query: Query, reply: Reply) -> EncodedReply:
    """Return header, question and records of a reply, without an OPT and of any size."""
    flags = _FLAG_QR | query.opcode << 11 | reply.rcode & 15
    flags |= _FLAG_AA if reply.authoritative else 0
    flags |= FLAG_RD if query.recursion_desired else 0
    sections = (reply.answer, reply.authority, reply.additional)
    # Clamp the counts to 16 bits: a reply with more records is truncated anyway.
    counts = (min(len(section), 0xFFFF) for section in sections)
    header = struct.pack("!6H", query.ident, flags, 1 if query.question else 0, *counts)
    buffer = _Buffer(header, query.question)
    for section in sections:
        for record in section:
            _encode_record(buffer, record)
    return EncodedReply(bytes(buffer.data), tuple(buffer.pointers))


def _encode_record(buffer: _Buffer, record: Record) -> None:
    buffer.encode_owner(record.owner)
    rdata, fixed = record.rdata, (record.rrtype, record.rrclass, record.ttl_seconds)
    if record.rrtype not in _COMPRESSED:
        buffer.pack("!HHIH", *fixed, len(rdata))
        buffer.append(rdata)
        return
    buffer.pack("!HHIH", *fixed, 0)
    start = buffer.offset
    _encode_rdata(buffer, record)
    buffer.update(start - 2, "!H", buffer.offset - start)


def _encode_rdata(buffer: _Buffer, record: Record) -> None:
    rdata = record.rdata
    if record.rrtype in (NS, CNAME, PTR):
        dnslib.NS(_label(rdata)).pack(buffer)
    elif record.rrtype == MX:
        dnslib.MX(_label(rdata[2:]), int.from_bytes(rdata[:2], "big")).pack(buffer)
    else:
        mname, rname, timers = soa_parts(rdata)
        buffer.encode_in_rdata(mname)
        if record.rname_in_owner:
            buffer.encode_below_owner(rname, record.owner)
        else:
            buffer.encode_in_rdata(rname)
        buffer.append(timers)


def _label(name: Name) -> Any:
    return dnslib.DNSLabel(names.labels(name))


def soa_parts(rdata: bytes) -> tuple[Name, Name, bytes]:
    """Split a SOA's RDATA into MNAME, RNAME and the 20 bytes of serial and timers."""
    *_, root = names.suffix_offsets(rdata)
    return rdata[: root + 1], rdata[root + 1 : -20], rdata[-20:]


def opt_record(
    udp_payload: int, *, dnssec_ok: bool = False, extended_rcode: int = 0, options: bytes = b""
) -> bytes:
    """Return the OPT record of a reply; DO is its only flag."""
    return (
        struct.pack(
            "!BHHBBHH",
            0,
            OPT,
            udp_payload,
            extended_rcode,
            0,
            FLAG_DO if dnssec_ok else 0,
            len(options),
        )
        + options
    )


def truncate(query: Query, encoded: bytes) -> bytes:
    """Return the reply without its records, with TC set; an OPT stays."""
    flags = int.from_bytes(encoded[2:4], "big") | _FLAG_TC
    opt = opt_of(encoded, HEADER_BYTES + len(query.question))
    counts = encoded[4:6] + bytes(4) + (1 if opt else 0).to_bytes(2, "big")
    return encoded[:2] + flags.to_bytes(2, "big") + counts + query.question + opt


def finish(
    query: Query, reply: Reply, encoded: bytes, *, limit: int, udp_payload: int, options: bytes
) -> bytes:
    """Add an OPT if the query had one, and truncate a reply that is longer than `limit` bytes.

    `limit` is that of the transport: `limit_bytes` over UDP, 65535 over TCP.
    """
    opt = b""
    if query.edns is not None:
        opt = opt_record(
            udp_payload,
            dnssec_ok=query.edns.dnssec_ok,
            extended_rcode=reply.rcode >> 4,
            options=options,
        )
    if opt:
        additional = int.from_bytes(encoded[10:12], "big") + 1
        encoded = encoded[:10] + additional.to_bytes(2, "big") + encoded[12:] + opt
    return truncate(query, encoded) if len(encoded) > limit else encoded
