"""The question for a zone of a primary, and what the answer says beside the zone."""

import struct

from rrdns.dns.message import opt_record
from rrdns.dns.query import HEADER_OCTETS, POINTER, opt_of
from rrdns.features.primaries.versions import Version
from rrdns.model.names import Name
from rrdns.model.rrtypes import CLASS_IN, IXFR, SOA

# The EDNS option EXPIRE (RFC 7314), empty in a question.
_EXPIRE_CODE = b"\x00\x09"
_UDP_PAYLOAD = 1232


def request(zone: Name, rrtype: int, ident: int, known: Version | None = None) -> bytes:
    """Return the question for a zone; for IXFR it tells the version that is here.

    It also asks when the primary's own version expires. An AXFR does not: it is for servers that do
    not know IXFR, and some of these do not know EDNS either.
    """
    question = zone + struct.pack("!2H", rrtype, CLASS_IN)
    if rrtype != IXFR or known is None:
        return struct.pack("!6H", ident, 0, 1, 0, 0, 0) + question
    rdata = known.soa.rdatas[0]
    head = struct.pack("!HHHIH", POINTER << 8 | HEADER_OCTETS, SOA, CLASS_IN, 0, len(rdata))
    opt = opt_record(_UDP_PAYLOAD, options=_EXPIRE_CODE + b"\0\0")
    return struct.pack("!6H", ident, 0, 1, 0, 1, 1) + question + head + rdata + opt


def expires_in(message: bytes, position: int) -> int | None:
    """Return in how many seconds the primary's own version expires, None if it does not tell.

    `position` is the offset of the first record of its answer.
    """
    options = opt_of(message, position)[11:]
    while len(options) >= 4:
        end = 4 + int.from_bytes(options[2:4], "big")
        if options[:2] == _EXPIRE_CODE and end == 8:
            return int.from_bytes(options[4:end], "big")
        options = options[end:]
    return None
