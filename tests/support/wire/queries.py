"""Builds valid and malformed DNS query packets for all tests.

Names and types are encoded by dnspython, so that no packet depends on the server's own codec.
"""

import struct
from collections.abc import Iterable

import dns.name
import dns.rdatatype

IDENT = 0x1234
RD = 0x0100


def wire_name(name: str | bytes) -> bytes:
    """Return a name in wire format; bytes are returned unchanged."""
    return name if isinstance(name, bytes) else dns.name.from_text(name).to_wire() or b""


def question(name: str | bytes, rrtype: str | int = "A", rrclass: int = 1) -> bytes:
    """Return a question section."""
    number = rrtype if isinstance(rrtype, int) else dns.rdatatype.from_text(rrtype)
    return wire_name(name) + struct.pack("!2H", number, rrclass)


def opt(
    octets: int = 1232,
    *,
    flags: int = 0,
    version: int = 0,
    options: bytes | Iterable[tuple[int, bytes]] = b"",
    owner: bytes = b"\0",
) -> bytes:
    """Return an OPT record (RFC 6891, section 6.1.2); `options` are octets, or codes and values."""
    if not isinstance(options, bytes):
        options = b"".join(struct.pack("!2H", code, len(value)) + value for code, value in options)
    return owner + struct.pack("!HHBBHH", 41, octets, 0, version, flags, len(options)) + options


def message(
    body: bytes = b"",
    *,
    counts: tuple[int, int, int, int] = (1, 0, 0, 0),
    flags: int = 0,
    ident: int = IDENT,
) -> bytes:
    """Return a header with any counts of records, and the body after it."""
    return struct.pack("!6H", ident, flags, *counts) + body


def make_query(
    name: str | bytes,
    rrtype: str | int = "A",
    *,
    tail: bytes = b"",
    additional: int | None = None,
    flags: int = 0,
    ident: int = IDENT,
    rrclass: int = 1,
) -> bytes:
    """Return a query; `tail` follows the question and counts as one additional record."""
    count = additional if additional is not None else int(bool(tail))
    body = question(name, rrtype, rrclass) + tail
    return message(body, counts=(1, 0, 0, count), flags=flags, ident=ident)
