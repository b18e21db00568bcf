"""Builds NOTIFY messages (RFC 1996) and SOA queries for secondaries, and parses the replies."""

import struct

from rrdns.dns.query import HEADER_BYTES, OPCODE_NOTIFY, read_name
from rrdns.dns.tsig import Chain, fault
from rrdns.features.secondaries.streams import TO_QUESTION, encode
from rrdns.model.names import Name
from rrdns.model.rrtypes import CLASS_IN, NOERROR, RCODE_MNEMONICS, SOA
from rrdns.model.zones import RRset

_AA = 0x0400
_QR = 0x80
_NUMBERS_BYTES = 20


def notify(zone: Name, soa: RRset, ident: int) -> bytes:
    """Return a NOTIFY for a zone, with its SOA as a hint (RFC 1996, section 3.7)."""
    header = struct.pack("!6H", ident, OPCODE_NOTIFY << 11 | _AA, 1, 1, 0, 0)
    question = zone + struct.pack("!2H", SOA, CLASS_IN)
    return b"".join((header, question, *encode(b"", soa, TO_QUESTION)))


def question(zone: Name, ident: int) -> bytes:
    """Return the query for the SOA of a zone."""
    return struct.pack("!6H", ident, 0, 1, 0, 0, 0) + zone + struct.pack("!2H", SOA, CLASS_IN)


def held(message: bytes, zone: Name) -> tuple[int, int | None] | None:
    """Parse the reply to an SOA query into (RCODE, serial); None if it is no such reply.

    The serial is None if the secondary does not have the zone or refuses the query.
    """
    if len(message) < HEADER_BYTES or message[2] >> 3 != _QR >> 3:
        return None
    flags, questions, answers = struct.unpack_from("!3H", message, 2)
    serial = None
    qname = read_name(message, HEADER_BYTES)
    if questions == 1 and answers and qname is not None and qname[0] == zone:
        # The first record should be the SOA, whose RDATA ends in five 32-bit numbers, serial first.
        owner = read_name(message, qname[1] + 4)
        if owner is not None and owner[0] == zone and len(message) >= owner[1] + 10:
            rrtype, _, _, size_bytes = struct.unpack_from("!2HIH", message, owner[1])
            end = owner[1] + 10 + size_bytes
            if rrtype == SOA and size_bytes >= _NUMBERS_BYTES and len(message) >= end:
                serial = int.from_bytes(message[end - 20 : end - 16], "big")
    return flags & 15, serial


def reply_to(message: bytes) -> tuple[int, int] | None:
    """Return the ID and RCODE of a reply to a NOTIFY; None for anything else."""
    if len(message) < HEADER_BYTES:
        return None
    ident, flags = struct.unpack_from("!2H", message)
    is_reply = flags >> 15 and flags >> 11 & 15 == OPCODE_NOTIFY
    return (ident, flags & 15) if is_reply else None


def judged(message: bytes, rcode: int, chain: Chain | None, unix_now: int) -> tuple[str, bool]:
    """Return the result label of a NOTIFY reply, and whether the reply can be trusted.

    `chain` is the TSIG state that signed the NOTIFY, or None if no key is configured.
    """
    if chain is not None and chain.verify(message, unix_now) is None:
        # NSD sends an unsigned refusal for a zone that it does not serve. Accept that reply; the
        # SOA query that follows settles the matter.
        why = fault(message)
        if why or rcode == NOERROR:
            return why or "badsig", False
    return "ok" if rcode == NOERROR else RCODE_MNEMONICS.get(rcode, "other").lower(), True
