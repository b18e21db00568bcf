"""Parses the RDATA of common record types, many times faster than dnspython.

100,000 zones have about a million such records. Anything unusual is left to `rdata`, which also
produces the error messages.
"""

import re
from ipaddress import IPv4Address, IPv6Address
from typing import Final

from rrdns.model.names import Name, as_written
from rrdns.model.rrtypes import AAAA, CNAME, MX, NS, PTR, SOA, TXT, A

_NAME: Final = r"((?:[A-Za-z0-9_-]{1,63}\.)*[A-Za-z0-9_-]{1,63}\.?|@)"
_NUMBER: Final = r"([0-9]{1,10})"
_FORMS: Final = {
    A: re.compile(r"([0-9.]+)"),
    AAAA: re.compile(r"([0-9A-Fa-f:.]+)"),
    # Printable ASCII except the quote and the backslash.
    TXT: re.compile(r'"([ !#-\[\]-~]{0,255})"'),
    # 3, 4, 7, 8 and 9 are the obsolete MD, MF, MB, MG and MR, which still occur in old files.
    **dict.fromkeys((NS, CNAME, PTR, 3, 4, 7, 8, 9), re.compile(_NAME)),
    MX: re.compile(rf"{_NUMBER}\s+{_NAME}"),
    SOA: re.compile(rf"{_NAME}\s+{_NAME}" + rf"\s+{_NUMBER}" * 5),
}


def plain_rdata(rrtype: int, text: str, origin: Name) -> bytes | None:
    """Return the uncompressed RDATA of a common record, or None if it needs the full parser."""
    form = _FORMS.get(rrtype)
    found = None if form is None else form.fullmatch(text)
    if found is None:
        return None
    first, *rest = found.groups()
    try:
        if rrtype == A:
            return IPv4Address(first).packed
        if rrtype == AAAA:
            return IPv6Address(first).packed
        if rrtype == TXT:
            return bytes([len(first)]) + first.encode()
        if rrtype == MX:
            return int(first).to_bytes(2, "big") + as_written(rest[0], origin)
        wire = as_written(first, origin)
        if rrtype == SOA:
            numbers = (int(number).to_bytes(4, "big") for number in rest[1:])
            return wire + as_written(rest[0], origin) + b"".join(numbers)
    except OverflowError, ValueError:
        return None
    return wire
