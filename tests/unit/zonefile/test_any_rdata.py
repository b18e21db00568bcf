"""Tests parsing RDATA with dnspython, and the cases that do not need dnspython."""

import subprocess
import sys

import pytest

from rrdns.model.names import from_text
from rrdns.model.rrtypes import type_number
from rrdns.zonefile.any_rdata import any_text, encode_label, read_any

ORIGIN = from_text("zone.test.")

IMPORT = """
import sys
import rrdns.service.service
from rrdns.zonefile.rdata import parse_rdata
parse_rdata(15, "10 mx1", b"\\4test\\0")
print("dns" in sys.modules)
parse_rdata(257, '0 issue "ca.test"', b"\\4test\\0")
print("dns" in sys.modules)
"""


def test_a_rare_type_there_and_back() -> None:
    rrtype = type_number("CAA")
    wire = read_any(rrtype, '0 issue "ca.test"', ORIGIN)
    assert any_text(rrtype, wire) == '0 issue "ca.test"'


@pytest.mark.parametrize(("label", "octets"), [("_dmarc", b"_dmarc"), ("é", b"xn--9ca")])
def test_only_an_internationalised_label_changes(label: str, octets: bytes) -> None:
    assert encode_label(label) == octets


def test_a_server_imports_the_library_with_the_first_record_that_needs_it() -> None:
    found = subprocess.run(
        [sys.executable, "-c", IMPORT], capture_output=True, text=True, check=True
    )
    assert found.stdout.split() == ["False", "True"]


def test_groups_of_a_locator_may_lack_their_zeros() -> None:
    for text in ("10 2001:0db8:0000:0001", "10 2001:db8:0:1"):
        assert read_any(106, text, ORIGIN) == b"\0\x0a\x20\x01\x0d\xb8\0\0\0\x01"


@pytest.mark.parametrize(
    ("text", "strings"),
    [
        (f'"{"a" * 300}"', [b"a" * 255, b"a" * 45]),
        (f'v=x "{"b" * 256}" c', [b"v=x", b"b" * 255, b"b", b"c"]),
        ("c" * 511, [b"c" * 255, b"c" * 255, b"c"]),
        (f'"{"d" * 254}\\"\\065"', [b"d" * 254 + b'"', b"A"]),
        ("\u00fc" * 128, ["\u00fc".encode() * 127, "\u00fc".encode()]),
    ],
)
def test_a_long_text_becomes_several_strings(text: str, strings: list[bytes]) -> None:
    wire = read_any(type_number("TXT"), text, ORIGIN)
    assert wire == b"".join(bytes([len(each)]) + each for each in strings)
    generic = f"\\# {len(wire)} {wire.hex()}"
    assert read_any(type_number("TXT"), generic, ORIGIN) == wire
