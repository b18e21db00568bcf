"""Canonical RDATA, used for comparing (RFC 4343) and signing (RFC 4034, section 6.2)."""

from rrdns.model.names import suffix_offsets
from rrdns.model.rrtypes import NAMES_IN_RDATA

_NAPTR = 35


def canonical_rdata(rrtype: int, rdata: bytes) -> bytes:
    """Return RDATA with embedded names lowercased, for types that need it (RFC 6840, 5.1)."""
    # Fast path: loading 100,000 zones calls this a million times, nearly always in lowercase.
    if rdata == rdata.lower():
        return rdata
    if rrtype == _NAPTR:
        # Skip order and preference (4 bytes), then three length-prefixed strings.
        start = 4
        for _ in range(3):
            start += 1 + rdata[start]
        return rdata[:start] + rdata[start:].lower()
    if rrtype not in NAMES_IN_RDATA:
        return rdata
    start, count = NAMES_IN_RDATA[rrtype]
    end = start
    for _ in range(count):
        *_, root = suffix_offsets(rdata[end:])
        end += root + 1
    return rdata[:start] + rdata[start:end].lower() + rdata[end:]
