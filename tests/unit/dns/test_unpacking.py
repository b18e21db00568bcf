"""Received RDATA is decompressed, and rejected if it is malformed for its type."""

import pytest

from rrdns.dns.unpacking import unpacked
from rrdns.model.rrtypes import AAAA, MX, SOA, TXT, A

NAME = b"\4Shop\4test\0"
POINTER = b"\xc0\0"


@pytest.mark.parametrize(
    ("rrtype", "rdata", "wanted"),
    [
        (A, b"\1\2\3\4", b"\1\2\3\4"),
        (A, b"\1\2\3", None),
        (AAAA, bytes(16), bytes(16)),
        (AAAA, bytes(4), None),
        (MX, b"\0\x0a" + POINTER, b"\0\x0a" + NAME),
        (MX, b"\0\x0a\4mail" + POINTER, b"\0\x0a\4mail" + NAME),
        (MX, b"\0\x0a" + POINTER + b"\0", None),
        (MX, b"\0\x0a\4ma", None),
        (SOA, POINTER + POINTER + bytes(20), NAME + NAME + bytes(20)),
        (33, bytes(6) + POINTER, bytes(6) + NAME),
        (TXT, b"\1a\2bc", b"\1a\2bc"),
        (TXT, b"\1a\3bc", None),
        (TXT, b"", None),
        (257, b"\0\5issueca.test", b"\0\5issueca.test"),
        # RDATA of other types is opaque: it is kept as the primary sent it, even if malformed.
        (52, b"\3\1\1\xab", b"\3\1\1\xab"),
        (257, b"\0\x50issue", b"\0\x50issue"),
        (65280, b"anything", b"anything"),
    ],
)
def test_rdata_is_unpacked(rrtype: int, rdata: bytes, wanted: bytes | None) -> None:
    message = NAME + rdata
    assert unpacked(message, len(NAME), len(message), rrtype) == wanted
