"""Builds AXFR and IXFR queries, and reads the EDNS EXPIRE option of the response."""

import struct

from rrdns.dns.message import opt_record
from rrdns.dns.query import HEADER_BYTES, POINTER, opt_of
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.model.names import Name
from rrdns.model.rrtypes import CLASS_IN, IXFR, SOA

# The code of the EDNS option EXPIRE (RFC 7314). In a query the option has no data.
_EXPIRE_CODE = b"\x00\x09"
_UDP_PAYLOAD = 1232


def request(zone: Name, rrtype: int, ident: int, known: ZoneVersion | None = None) -> bytes:
    """Return an AXFR or IXFR query; an IXFR carries the SOA of the local version `known`.

    An IXFR also requests the EDNS EXPIRE option. An AXFR does not, because it is the fallback for
    servers without IXFR, and some of those lack EDNS too.
    """
    question = zone + struct.pack("!2H", rrtype, CLASS_IN)
    if rrtype != IXFR or known is None:
        return struct.pack("!6H", ident, 0, 1, 0, 0, 0) + question
    rdata = known.soa.rdatas[0]
    head = struct.pack("!HHHIH", POINTER << 8 | HEADER_BYTES, SOA, CLASS_IN, 0, len(rdata))
    opt = opt_record(_UDP_PAYLOAD, options=_EXPIRE_CODE + b"\0\0")
    return struct.pack("!6H", ident, 0, 1, 0, 1, 1) + question + head + rdata + opt


def expires_in(message: bytes, position: int) -> int | None:
    """Return the seconds in a response's EDNS EXPIRE option, or None if it has none.

    `position` is the offset of the first record of the answer section.
    """
    options = opt_of(message, position)[11:]
    while len(options) >= 4:
        end = 4 + int.from_bytes(options[2:4], "big")
        if options[:2] == _EXPIRE_CODE and end == 8:
            return int.from_bytes(options[4:end], "big")
        options = options[end:]
    return None
