"""Parses a packet into a Query: a strict scanner for the header, question and OPT record.

It never raises: a malformed packet is a Query whose `error` is the RCODE of the reply. dnslib's
parser raises, and accepts packets that a server must refuse.
"""

import struct
from collections.abc import Sequence
from dataclasses import dataclass

from rrdns.model import names
from rrdns.model.names import MAX_LABEL_BYTES, MAX_NAME_BYTES, Name
from rrdns.model.rrtypes import BADVERS, FORMERR, OPT, TSIG

HEADER_BYTES = 12
MIN_UDP_BYTES = 512
_MAX_IPV6_OCTETS = 1280 - 40 - 8
OPCODE_QUERY = 0
OPCODE_NOTIFY = 4
OPCODE_UPDATE = 5

OPTION_NSID = 3
OPTION_EXPIRE = 9
OPTION_COOKIE = 10
OPTION_KEEPALIVE = 11

# A length byte of at least this value starts a compression pointer; the other 14 bits are its
# target.
POINTER = 0xC0
MAX_POINTER = 0x3FFF
FLAG_RD = 0x0100
FLAG_DO = 0x8000
# rrdns sets AD and CD without RD in its checks of name servers, which ignore both bits. Resolvers
# do not send that combination, so a server can count its peers' queries apart from real ones.
FLAGS_SELF_CHECK = 0x0030


@dataclass(frozen=True, slots=True)
class Edns:
    """The OPT record of a query (RFC 6891, section 6.1)."""

    version: int
    udp_bytes: int
    dnssec_ok: bool
    options: tuple[tuple[int, bytes], ...]

    @property
    def first_options(self) -> dict[int, bytes]:
        """The options by code; only the first one with a code counts."""
        return dict(reversed(self.options))

    @property
    def cookie(self) -> bytes | None:
        """The data of the COOKIE option; only the first counts (RFC 7873, section 5.2)."""
        return self.first_options.get(OPTION_COOKIE)


@dataclass(frozen=True, slots=True)
class Query:
    """The readable parts of a query, and the error in it if there is one.

    - `question` is the question section as received, with the name's letter case. It is empty if it
      is missing or unreadable.
    - `name` is the lowercase QNAME.
    - `error` is an RCODE, or None.
    - `tsig_at` is the offset of the TSIG record, or 0 if there is none in the correct position.
    """

    ident: int
    opcode: int
    recursion_desired: bool
    question: bytes = b""
    name: Name = names.ROOT
    rrtype: int = 0
    rrclass: int = 0
    edns: Edns | None = None
    error: int | None = None
    tsig_at: int = 0


def scan(packet: bytes) -> Query | None:
    """Parse a packet; return None if it must get no reply: under 12 bytes, or QR=1.

    This checks the question and the framing of every record. There may be one OPT, in the
    additional section and with the root as owner (RFC 6891, section 6.1.1). There may be one TSIG,
    as the last record (RFC 8945, section 5.1).

    The first error counts, in the order that docs/conformance.md gives. Parsing continues after an
    error, so that the reply can repeat the question and include an OPT.
    """
    if len(packet) < HEADER_BYTES or packet[2] & 0x80:
        return None
    ident, flags, qdcount, *counts = struct.unpack_from("!6H", packet)
    opcode = flags >> 11 & 15
    recursion_desired = opcode == OPCODE_QUERY and bool(flags & FLAG_RD)
    if qdcount > 1:
        # RFC 9619: a query has at most one question. The reply still gets an OPT if the query had
        # one.
        after = _skip_questions(packet, qdcount)
        edns = None if after is None else _scan_records(packet, after, counts)[0]
        return Query(ident, opcode, recursion_desired, edns=edns, error=FORMERR)
    question, name, rrtype, rrclass = b"", names.ROOT, 0, 0
    position = HEADER_BYTES
    if qdcount:
        end = question_end(packet)
        if end is None:
            return Query(ident, opcode, recursion_desired, error=FORMERR)
        question = packet[HEADER_BYTES:end]
        name = question[:-4].lower()
        rrtype, rrclass = struct.unpack_from("!2H", packet, end - 4)
        position = end
    edns, tsig_at, error = _scan_records(packet, position, counts)
    if not qdcount and (edns is None or edns.cookie is None):
        # A query without a question can only ask for a cookie (RFC 7873, section 5.4).
        error = FORMERR
    elif error is None and edns is not None and edns.version:
        error = BADVERS
    elif error is None and edns is not None and not _cookie_lengths_fit(edns):
        error = FORMERR
    return Query(
        ident, opcode, recursion_desired, question, name, rrtype, rrclass, edns, error, tsig_at
    )


def is_self_check(packet: bytes) -> bool:
    """Return whether a query has the flags with which rrdns marks its checks of name servers.

    The packet must have a complete header.
    """
    return int.from_bytes(packet[2:4], "big") == FLAGS_SELF_CHECK


def question_end(packet: bytes) -> int | None:
    """Return the offset after a message's question; None if it is truncated or malformed."""
    # A question has no earlier name to point to, and names end within 255 bytes (RFC 1035).
    position = HEADER_BYTES
    while position < len(packet):
        length = packet[position]
        position += 1 + length
        if not length:
            end = position + 4
            fits = position - HEADER_BYTES <= MAX_NAME_BYTES and end <= len(packet)
            return end if fits else None
        if length > MAX_LABEL_BYTES:
            return None
    return None


def _skip_name(packet: bytes, position: int) -> int | None:
    while position < len(packet):
        length = packet[position]
        if length >= 0xC0:
            return position + 2
        if length > MAX_LABEL_BYTES:
            return None
        position += 1 + length
        if not length:
            return position
    return None


def _skip_questions(packet: bytes, count: int) -> int | None:
    position = HEADER_BYTES
    for _ in range(count):
        after = _skip_name(packet, position)
        if after is None:
            return None
        position = after + 4
    return position


def _scan_records(
    packet: bytes, position: int, counts: Sequence[int]
) -> tuple[Edns | None, int, int | None]:
    """Return the parsed OPT, the offset of the TSIG (or 0), and FORMERR or None."""
    edns: Edns | None = None
    tsig_at = 0
    for section, count in enumerate(counts):
        for _ in range(count):
            start = position
            after = _skip_name(packet, position)
            if tsig_at or after is None or after + 10 > len(packet):
                return edns, 0, FORMERR
            rrtype, rrclass, ttl, length = struct.unpack_from("!HHIH", packet, after)
            position = after + 10 + length
            if position > len(packet):
                return edns, 0, FORMERR
            if rrtype == OPT:
                options = _options(packet[after + 10 : position])
                if edns is not None or section != 2 or packet[start] or options is None:
                    return edns, 0, FORMERR
                edns = Edns(ttl >> 16 & 255, rrclass, bool(ttl & FLAG_DO), options)
            elif rrtype == TSIG:
                if section != 2:
                    return edns, 0, FORMERR
                tsig_at = start
    if position != len(packet):
        return edns, 0, FORMERR
    return edns, tsig_at, None


def opt_of(message: bytes, position: int) -> bytes:
    """Return the OPT record of a well-formed reply, empty if it has none.

    `position` is the offset of its first record. An OPT is always the last record of a reply.
    """
    start = position
    for _ in range(sum(struct.unpack_from("!3H", message, 6))):
        start = position
        after = _skip_name(message, position) or position
        position = after + 10 + int.from_bytes(message[after + 8 : after + 10], "big")
    return message[start:] if message[start : start + 3] == b"\0\0\x29" else b""


def find_tsig(message: bytes) -> int | None:
    """Return the offset of a message's TSIG record: 0 if it has none, None if it is malformed."""
    if len(message) < HEADER_BYTES:
        return None
    qdcount, *counts = struct.unpack_from("!4H", message, 4)
    start = _skip_questions(message, qdcount)
    if start is None:
        return None
    _edns, tsig_at, error = _scan_records(message, start, counts)
    return tsig_at if error is None else None


def pointer_to(offset: int) -> bytes:
    """Return the two-byte compression pointer to an offset in the message."""
    return (POINTER << 8 | offset).to_bytes(2, "big")


def read_name(message: bytes, position: int) -> tuple[Name, int] | None:
    """Return the lowercase name at an offset and the offset after it; None if it is malformed."""
    found = read_written_name(message, position)
    return None if found is None else (found[0].lower(), found[1])


def read_written_name(message: bytes, position: int) -> tuple[bytes, int] | None:
    """Read a name like `read_name`, but keep its case, as RDATA must (RFC 4343, section 4.1).

    Pointers lead backwards only (RFC 1035, section 4.1.4).
    """
    labels: list[bytes] = []
    size_bytes, end, earliest = 1, 0, position
    while position < len(message):
        length = message[position]
        if length >= POINTER:
            target = int.from_bytes(message[position : position + 2], "big") & MAX_POINTER
            end = end or position + 2
            if target >= earliest or position + 2 > len(message):
                return None
            position = earliest = target
            continue
        size_bytes += 1 + length if length else 0
        if length > MAX_LABEL_BYTES or size_bytes > MAX_NAME_BYTES:
            return None
        position += 1 + length
        if not length:
            return b"".join(labels) + names.ROOT, end or position
        labels.append(message[position - 1 - length : position])
    return None


def _options(rdata: bytes) -> tuple[tuple[int, bytes], ...] | None:
    found = []
    position = 0
    while position < len(rdata):
        if position + 4 > len(rdata):
            return None
        code, length = struct.unpack_from("!2H", rdata, position)
        position += 4 + length
        if position > len(rdata):
            return None
        found.append((code, rdata[position - length : position]))
    return tuple(found)


def _cookie_lengths_fit(edns: Edns) -> bool:
    # RFC 7873, section 5.2.2: 8 bytes, optionally followed by a server cookie of 8 to 32.
    return edns.cookie is None or len(edns.cookie) == 8 or 16 <= len(edns.cookie) <= 40


def limit_bytes(edns: Edns | None, udp_payload: int, *, ipv6: bool = False) -> int:
    """Return the size of the largest UDP reply for a query, 512 at least (RFC 6891, 6.2.3).

    Over IPv6 the reply also fits into the minimum MTU of 1280 bytes (RFC 8200, section 5),
    because routers do not fragment it.
    """
    if edns is None:
        return MIN_UDP_BYTES
    limit = min(max(edns.udp_bytes, MIN_UDP_BYTES), udp_payload)
    return min(limit, _MAX_IPV6_OCTETS) if ipv6 else limit
