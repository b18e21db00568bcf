"""Tests that rare record types are parsed as BIND parses them."""

import pytest

from rrdns.model.names import from_text
from rrdns.model.rrtypes import type_number
from rrdns.zonefile.rdata import read_rdata

ORIGIN = from_text("zone.test.")
NAME = ORIGIN.hex()


@pytest.mark.parametrize(
    ("rrtype", "text", "wire"),
    [
        ("MINFO", "a b.test.", f"0161{NAME}0162047465737400"),
        ("TALINK", ". @", f"00{NAME}"),
        ("A6", "0 2001:db8::1", "0020010db8000000000000000000000001"),
        ("A6", "60 2001:db8::1:2 a", f"3c000000000000010002 0161{NAME}"),
        ("A6", "128 a", f"800161{NAME}"),
        ("EID", "01 02", "0102"),
        ("ATMA", "39.246f", "0039246f"),
        ("ATMA", "+1234", "0131323334"),
        ("NXT", "a", f"0161{NAME}00"),
        ("NXT", "@ A MX SIG KEY NXT", f"{NAME}400100c2"),
        ("URI", '10 1 ""', "000a0001"),
        ("URI", '10 1 "x:y z"', "000a0001783a79207a"),
        ("EUI48", "0-1-2-3-a-fF", "000102030aff"),
        ("EUI64", "0-1-2-3-4-5-6-07", "0001020304050607"),
        ("HTTPS", "1 . ech=AAAA port=53", "0001000003000200350005000300 0000"),
        ("SVCB", '1 . mandatory=ech ech=""', "00010000000002000500050000"),
        ("TA", "12345 8 2 0123 4567", "3039080201234567"),
        ("SINK", "8 0 2 l4 ik", "0800029788a4"),
        ("RKEY", "0 255 1 AQMF", "0000ff01010305"),
        ("DOA", '0 1 2 "" aHR0', "00000000000000010200687474"),
        ("DOA", "\\# 10 00000000000000010200", "00000000000000010200"),
    ],
)
def test_the_bytes_match_bind(rrtype: str, text: str, wire: str) -> None:
    assert read_rdata(type_number(rrtype), text, ORIGIN) == bytes.fromhex(wire)


@pytest.mark.parametrize(
    ("rrtype", "text", "why"),
    [
        ("MINFO", "a", "expected 2 fields, found 1"),
        ("MINFO", "a b c", "expected 2 fields, found 3"),
        ("NXT", "@ A TYPE128", "NXT cannot list this type"),
        ("HTTPS", "1 . ech=AAA", "Incorrect padding"),
        ("TA", "65536 8 2 01", "65536 is too large"),
        ("DOA", f"0 1 2 {'a' * 256} aHR0", "a string cannot be longer than 255 bytes"),
        ("A6", "129 ::1 a", "a prefix cannot be longer than 128 bits"),
        ("A6", "64 ::1", "this prefix length must be followed by 2 fields"),
    ],
)
def test_invalid_rdata_has_a_reason(rrtype: str, text: str, why: str) -> None:
    with pytest.raises(ValueError, match=why):
        read_rdata(type_number(rrtype), text, ORIGIN)
