"""Decompresses the RDATA of a received message into the form in which records are stored."""

from typing import Final

from rrdns.dns.query import read_written_name
from rrdns.model.rrtypes import AAAA, NAMES_IN_RDATA, SOA, TXT, A

_FIXED: Final = {A: 4, AAAA: 16}
_SOA_NUMBERS: Final = 20


def unpacked(message: bytes, start: int, end: int, rrtype: int) -> bytes | None:
    """Return the uncompressed RDATA between two offsets; None if it is malformed for its type."""
    if rrtype not in NAMES_IN_RDATA:
        rdata = message[start:end]
        return rdata if _is_sound(rrtype, rdata) else None
    before, names = NAMES_IN_RDATA[rrtype]
    position = start + before
    parts = [message[start:position]]
    for _ in range(names):
        found = read_written_name(message, position)
        if found is None:
            return None
        name, position = found
        parts.append(name)
    if position + (_SOA_NUMBERS if rrtype == SOA else 0) != end:
        return None
    return b"".join((*parts, message[position:end]))


def _is_sound(rrtype: int, rdata: bytes) -> bool:
    if rrtype in _FIXED:
        return len(rdata) == _FIXED[rrtype]
    if rrtype == TXT:
        position = 0
        while position < len(rdata):
            position += 1 + rdata[position]
        return bool(rdata) and position == len(rdata)
    # Other types are opaque and are served exactly as received (RFC 3597, section 3).
    return True
