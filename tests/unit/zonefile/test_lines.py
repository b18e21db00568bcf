"""Tests splitting zone files into entries, with the line endings of any operating system."""

import re

import pytest

from rrdns.zonefile.lines import Entry, decode, entries, other_format


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r\r\n", "\r", "\n\r"])
def test_lines_of_any_system_are_counted(end: str) -> None:
    found = list(entries(end.join(["a A 1", "", " ; x", "b A 2", "c A 3"])))
    assert found == [Entry(1, "a A 1"), Entry(4, "b A 2"), Entry(5, "c A 3")]


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("", []),
        ("\x1a", []),
        ("a A 1 ; comment (", [Entry(1, "a A 1  ")]),
        ('a TXT "x;(y" z\\;\\(', [Entry(1, 'a TXT "x;(y" z\\;\\( ')]),
        ("a ( 1 ; one\n\t2\n) 3\nb 4", [Entry(1, "a   1  \t2   3 ", None, 10), Entry(4, "b 4")]),
        ("a ( (1\n) 2\n) 3", [Entry(1, "a    1   2   3 ", None, 11)]),
        ("(\n)\n;\nb", [Entry(4, "b")]),
        ("a ) b\nc", [Entry(1, "a ) b", "a ) has no matching ("), Entry(2, "c")]),
        (
            'a ("b\nc',
            [Entry(1, 'a ("b', "a double quote is not closed on this line"), Entry(2, "c")],
        ),
        ("a\nb ( c\nd", [Entry(1, "a"), Entry(2, "b   c d ", "a ( is not closed")]),
    ],
)
def test_entries(text: str, found: list[Entry]) -> None:
    assert list(entries(text)) == found


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"a", "a"),
        (b"\xef\xbb\xbfa", "a"),
        ("b\u00fccher".encode(), "b\u00fccher"),
        ("a \u4f8b".encode("utf-16"), "a \u4f8b"),
        (b"caf\xe9 ; gr\xfc\xdfe", "caf\\233 ; gr\\252\\223e"),
    ],
)
def test_arbitrary_bytes_are_text(data: bytes, text: str) -> None:
    assert decode(data) == text


@pytest.mark.parametrize(
    ("data", "what"),
    [
        (b"PK\3\4\x14\0", "compressed"),
        (b'{\n  "ResourceRecordSets": [\n', "JSON"),
        (b'[{"name": "www"}]', "JSON"),
        (b"\xef\xbb\xbf\n<!DOCTYPE html>\n<html>", "a web page"),
        (b"---\nwww:\n  type: A\n", "octoDNS"),
        (b'D("shop.test", REG_NONE,\n  A("@", "192.0.2.1"))', "dnscontrol"),
        (b'zone "shop.test" {\n  type master;\n', r"named\.conf"),
        (b"# mail\n\n.shop.test::a.ns.shop.test:259200\n", "tinydns"),
        (b"+www.shop.test:192.0.2.1:86400\n", "tinydns"),
        (b"Type,Name,Value,TTL\nA,@,192.0.2.1,600\n", "a table"),
        (b'"Host";"Art";"Typ"\n', "a table"),
    ],
)
def test_other_exported_files_are_identified(data: bytes, what: str) -> None:
    assert re.search(what, other_format(data) or "")


@pytest.mark.parametrize(
    "text",
    [
        "",
        "[shop.test.] shop.test. 3600 NS ns1.shop.test.",
        "--- shop ---\n@ NS a",
        'D IN TXT ( "x" )',
        "var 60 A 192.0.2.1",
        'zone 60 TXT "x"',
        "@ AAAA 2001:db8::1",
        "c AAAA 2001:db8::1",
        "www\tIN\tCNAME\tdata ; a, b, type",
        "a CNAME b ; x ; type",
        ";;\n;; Domain: shop.test.\n",
        # This input would hang a regular expression that backtracks exponentially.
        "# " * 400,
    ],
)
def test_a_zone_file_is_taken_for_nothing_else(text: str) -> None:
    assert other_format(text.encode()) is None
