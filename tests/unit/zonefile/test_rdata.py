"""Tests converting RDATA between presentation format and wire format."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from rrdns.model.names import from_text
from rrdns.model.rrtypes import type_number
from rrdns.zonefile.rdata import name_from_text, parse_rdata, rdata_text, read_rdata

ORIGIN = from_text("zone.test.")


@pytest.mark.parametrize(
    ("rrtype", "text", "wire"),
    [
        ("A", "192.0.2.1", b"\xc0\0\2\1"),
        ("AAAA", "2001:db8::1", bytes.fromhex("20010db8000000000000000000000001")),
        ("MX", "10 mx1", b"\0\x0a\3mx1" + ORIGIN),
        ("MX", "10 Mx1.Other.", b"\0\x0a\3Mx1\5Other\0"),
        ("MX", "0 .", b"\0\0\0"),
        ("NS", "@", ORIGIN),
        ("SRV", "1 2 3 www", b"\0\1\0\2\0\3\3www" + ORIGIN),
        ("TXT", '"a b" c', b"\3a b\1c"),
        ("TXT", '"\\"\\\\\\255"', b'\3"\\\xff'),
        ("CAA", '0 issue "ca.test"', b"\0\5issueca.test"),
        ("TYPE65280", "\\# 4 0A 00 00 01", b"\x0a\0\0\1"),
        ("TYPE65280", "\\# 0", b""),
        ("A", "\\# 4 C0000201", b"\xc0\0\2\1"),
        ("MX", "\\# 7 000A 036D783100", b"\0\x0a\3mx1\0"),
        ("CNAME", "straße.test.", b"\x0dxn--strae-oqa\4test\0"),
    ],
)
def test_rdata(rrtype: str, text: str, wire: bytes) -> None:
    assert parse_rdata(type_number(rrtype), text, ORIGIN) == wire


@pytest.mark.parametrize(
    ("rrtype", "text", "message"),
    [
        ("A", "192.0.2", "invalid A record data: "),
        ("A", "192.0.2.1 192.0.2.2", "invalid A record data: "),
        ("A", "", "invalid A record data: "),
        ("MX", "mx1", "invalid MX record data: "),
        ("MX", "70000 mx1", "invalid MX record data: "),
        ("TXT", '"open', "invalid TXT record data: "),
        ("NS", "a..b", "invalid NS record data: "),
        ("TYPE65280", "4 0A000001", "invalid TYPE65280 record data: "),
        ("TYPE65280", "\\# 5 0A000001", "invalid TYPE65280 record data: "),
        ("A", "\\# 5 C000020101", "invalid A record data: "),
        ("OPT", "", "OPT is not a record type that a zone can contain"),
        ("ANY", "x", "ANY is not a record type that a zone can contain"),
        ("AXFR", "x", "AXFR is not a record type that a zone can contain"),
        ("TYPE0", "\\# 0", "TYPE0 is not a record type that a zone can contain"),
        ("TYPE129", "\\# 0", "TYPE129 is not a record type that a zone can contain"),
    ],
)
def test_invalid_rdata(rrtype: str, text: str, message: str) -> None:
    with pytest.raises(ValueError, match=message) as caught:
        parse_rdata(type_number(rrtype), text, ORIGIN)
    # The error message must always give a reason after the colon.
    assert not str(caught.value).endswith(": ")


def test_rdata_has_a_largest_size() -> None:
    text = " ".join(['"' + "t" * 255 + '"'] * 256)
    assert len(parse_rdata(16, text[: 258 * 255 - 1], ORIGIN)) == 255 * 256
    with pytest.raises(
        ValueError,
        match="invalid TXT record data: the record's data is longer than the limit of 65280 bytes",
    ):
        parse_rdata(16, text, ORIGIN)


@pytest.mark.parametrize(
    ("rrtype", "text"),
    [("A", "192.0.2.1"), ("MX", "10 mx1.test."), ("TXT", '"a b" "c"'), ("TYPE65280", "\\# 0"),
     ("TYPE65280", "\\# 2 0a00")],
)  # fmt: skip
def test_rdata_and_back(rrtype: str, text: str) -> None:
    number = type_number(rrtype)
    assert rdata_text(number, parse_rdata(number, text, ORIGIN)) == text


@pytest.mark.parametrize(
    ("text", "wire"),
    [
        ("_dmarc.b\u00fccher", b"\6_dmarc\x0dxn--bcher-kva" + ORIGIN),
        ("*.b\u00fccher.", b"\1*\x0dxn--bcher-kva\0"),
        ("\u4f8b\u3048\u3002\u30c6\u30b9\u30c8.", b"\x0bxn--r8jz45g\x0axn--zckzah\0"),
    ],
)
def test_internationalised_labels_mixed_with_others(text: str, wire: bytes) -> None:
    assert name_from_text(text, ORIGIN) == wire


def test_a_name_that_idna_forbids_is_reported() -> None:
    with pytest.raises(ValueError, match="is not a valid internationalised name: "):
        name_from_text("\u2603.test.", None)


PIECES = st.sampled_from(
    ("www", "@", " ", "\n", "\t", "A", "TXT", "MX", "IN", "60", "192.0.2.1", "10", '"', "(", ")",
     ";", "\\", "\\999", "\\# 1 ff", "$TTL", "$ORIGIN", "$INCLUDE", "$GENERATE", ".", "..", "ü",
     "\0", "99999999999999999999", "1w")
)  # fmt: skip


@settings(max_examples=100)
@given(st.sampled_from((1, 2, 6, 15, 16, 33, 65280)), st.lists(PIECES, max_size=8).map("".join))
@pytest.mark.untraced
def test_no_rdata_raises_but_valueerror(rrtype: int, text: str) -> None:
    try:
        wire = parse_rdata(rrtype, text, ORIGIN)
    except ValueError:
        return
    assert rdata_text(rrtype, wire)


def test_a_digest_of_another_length_is_served_but_never_written() -> None:
    tlsa, origin = type_number("TLSA"), ORIGIN
    rdata = read_rdata(tlsa, "3 1 1 AB cd", origin)
    assert rdata == b"\3\1\1\xab\xcd"
    assert rdata_text(tlsa, rdata) == "\\# 5 030101abcd"
    with pytest.raises(ValueError, match="this TLSA record is cut off, or too long"):
        parse_rdata(tlsa, "3 1 1 abcd", origin)
    whole = f"3 1 1 {'ab' * 32}"
    assert rdata_text(tlsa, parse_rdata(tlsa, whole, origin)) == whole
