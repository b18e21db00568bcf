"""Tests parsing zone files, and that every problem is reported with its line number."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from rrdns.model.errors import Problem, Severity
from rrdns.model.names import from_text, to_text
from rrdns.model.rrtypes import TYPE_NUMBERS, A, type_number, type_text
from rrdns.model.zones import RRset
from rrdns.zonefile.rdata import rdata_text
from rrdns.zonefile.reader import FileRRset, Ttls, ZoneText, read_zone, remark, seconds
from rrdns.zonefile.records_file import parse_zone_file

ORIGIN = from_text("zone.test.")


def read(text: str) -> tuple[list[FileRRset], list[Problem]]:
    return parse_zone_file(text, "f.zone", ORIGIN, 300)


def listed(text: str) -> list[str]:
    found, problems = read(text)
    assert problems == []
    return [
        f"{entry.line}: {to_text(entry.owner)} {entry.rrset.ttl_seconds}"
        f" {type_text(entry.rrset.rrtype)} "
        + " | ".join(rdata_text(entry.rrset.rrtype, rdata) for rdata in entry.rrset.rdatas)
        for entry in found
    ]


@pytest.mark.parametrize(
    ("text", "records"),
    [
        ("", []),
        ("; only a comment\n\n", []),
        ("$DATE 20261224163000\n", []),
        ("www A 192.0.2.1", ["1: www.zone.test. 300 A 192.0.2.1"]),
        ("@ A 192.0.2.1", ["1: zone.test. 300 A 192.0.2.1"]),
        # A record without an owner inherits the previous owner, or the origin if it is the first
        # record.
        (" A 192.0.2.1", ["1: zone.test. 300 A 192.0.2.1"]),
        ("\nWWW 60 IN A 192.0.2.1\n IN 60 TXT x",
         ["2: www.zone.test. 60 A 192.0.2.1", '3: www.zone.test. 60 TXT "x"']),
        ("www.zone.test. A 192.0.2.1", ["1: www.zone.test. 300 A 192.0.2.1"]),
        ("$TTL 1h\na A 192.0.2.1\n$TTL 60\nb A 192.0.2.1",
         ["2: a.zone.test. 3600 A 192.0.2.1", "4: b.zone.test. 60 A 192.0.2.1"]),
        ("$ORIGIN sub\nwww MX 10 mx\n$ORIGIN zone.test.\nwww MX 10 mx",
         ["2: www.sub.zone.test. 300 MX 10 mx.sub.zone.test.",
          "4: www.zone.test. 300 MX 10 mx.zone.test."]),
        ("www A (\n 192.0.2.1 ; first\n)\nx A 192.0.2.2",
         ["1: www.zone.test. 300 A 192.0.2.1", "4: x.zone.test. 300 A 192.0.2.2"]),
        # Records on separate lines are merged into one RRset, and duplicates are dropped.
        ("a A 192.0.2.1\nb A 192.0.2.9\na A 192.0.2.2\na A 192.0.2.1",
         ["1: a.zone.test. 300 A 192.0.2.1 | 192.0.2.2", "2: b.zone.test. 300 A 192.0.2.9"]),
        ("a NS Ns.Other.\na NS nS.other.\na TXT x\na TXT X",
         ["1: a.zone.test. 300 NS Ns.Other.", '3: a.zone.test. 300 TXT "x" | "X"']),
        ("odd TYPE65280 \\# 1 ff", ["1: odd.zone.test. 300 TYPE65280 \\# 1 ff"]),
        ("a\\.b TXT x", ['1: a\\.b.zone.test. 300 TXT "x"']),
        ("*.w A 192.0.2.1", ["1: *.w.zone.test. 300 A 192.0.2.1"]),
        ("bücher A 192.0.2.1", ["1: xn--bcher-kva.zone.test. 300 A 192.0.2.1"]),
        ("straße A 192.0.2.1", ["1: xn--strae-oqa.zone.test. 300 A 192.0.2.1"]),
    ],
)  # fmt: skip
def test_zone_files(text: str, records: list[str]) -> None:
    assert listed(text) == records


OUTSIDE = "www.other. is outside the zone zone.test."


@pytest.mark.parametrize(
    ("text", "problems"),
    [
        ("www.other. A 192.0.2.1", [(1, OUTSIDE)]),
        ("$ORIGIN other.\nwww A 192.0.2.1", [(2, OUTSIDE)]),
        ("a OPT \\# 0", [(1, "OPT is not a record type that a zone can contain")]),
        ("a 2147483648 A 192.0.2.1",
         [(1, "the TTL 2147483648 is over 2147483647 (RFC 2181, section 8),"
              " so it is treated as 0")]),
        ("a 4294967296 A 192.0.2.1",
         [(1, "the TTL 4294967296 is over 2147483647 (RFC 2181, section 8)")]),
        ("a 60 A 192.0.2.1\nb A 192.0.2.1\na 61 A 192.0.2.2",
         [(3, "the TTL 61 differs from the TTL 60 that the same RRset has in line 1 "
              "(RFC 2181, section 5.2)")]),
        ("$INCLUDE other.zone\nwww A 192.0.2.1",
         [(1, "$INCLUDE is not supported: put the records of the other file into this one")]),
        ("$generate 1-3 a$ A 192.0.2.$",
         [(1, "$GENERATE is not supported: write the records out")]),
        ("$TTL soon", [(1, "$TTL needs a number of seconds, or a time such as 1h: $TTL soon")]),
        ("$ORIGIN", [(1, "the line is incomplete: $ORIGIN")]),
        ("$BIND x",
         [(1, "unknown directive: the valid ones are $TTL, $ORIGIN, $INCLUDE and $GENERATE:"
              " $BIND x")]),
        ("a CH TXT x", [(1, "the class CH is not served: only IN is: a CH TXT x")]),
        ("bad A 192.0.2.256", [(1, "this is not an IPv4 address: bad A 192.0.2.256")]),
        (f"a A {'b' * 80}", [(1, f"this is not an IPv4 address: a A {'b' * 56}...")]),
        ("a A 192.0.2.1 (", [(1, None)]),
        ('a TXT "open', [(1, None)]),
        # A line that starts with a syntax error is reported, and parsing continues with the next
        # line.
        ('a A 192.0.2.1\n"', [(2, None)]),
        ("a A 192.0.2.1\n) b A 192.0.2.1\nc A bad", [(2, None), (3, None)]),
        # All errors are reported in one run, and the valid lines between them are still parsed.
        ("a A bad\nb A 192.0.2.1\nc NOPE x\n d\ne MX mx\nf CH TXT x",
         [(1, None), (3, None), (4, None), (5, None), (6, None)]),
        ("a A (\n bad\n)\nb A 192.0.2.1\nc A bad", [(1, None), (5, None)]),
    ],
)  # fmt: skip
def test_problems_have_their_line(text: str, problems: list[tuple[int, str | None]]) -> None:
    found = read(text)[1]
    assert [problem.line for problem in found] == [line for line, _ in problems]
    assert {(problem.file, problem.column, problem.path) for problem in found} == {
        ("f.zone", 1, "")
    }
    for problem, (_, message) in zip(found, problems, strict=True):
        # The message must not repeat the file name, which the problem already carries.
        assert problem.message == message or (message is None and "f.zone" not in problem.message)


@pytest.mark.parametrize("broken", ["b..c A 192.0.2.1", "b) A 192.0.2.1"])
def test_records_after_a_broken_line_do_not_inherit_the_previous_name(broken: str) -> None:
    found, problems = read(f"a A 192.0.2.1\n{broken}\n MX 10 a\nc A 192.0.2.1\n")
    assert [to_text(each.owner) for each in found] == ["a.zone.test.", "c.zone.test."]
    assert [each.line for each in problems] == [2, 3]


def test_valid_records_are_returned_with_the_problems() -> None:
    found, problems = read("a A bad\nb A 192.0.2.1\n")
    assert found == [
        FileRRset(from_text("b.zone.test."), RRset(1, 300, (b"\xc0\0\2\1",)), 2, "f.zone")
    ]
    assert len(problems) == 1


PIECES = st.sampled_from(
    ("www", "@", " ", "\n", "\t", "A", "TXT", "MX", "IN", "60", "192.0.2.1", "10", '"', "(", ")",
     ";", "\\", "\\999", "\\# 1 ff", "$TTL", "$ORIGIN", "$INCLUDE", "$GENERATE", ".", "..", "ü",
     "\0", "99999999999999999999", "1w")
)  # fmt: skip


@settings(max_examples=100)
@given(st.lists(PIECES, max_size=25).map("".join))
@pytest.mark.untraced
def test_no_text_raises(text: str) -> None:
    found, problems = read(text)
    assert all(entry.rrset.rdatas for entry in found)
    assert all(problem.message for problem in problems)


def whole(text: str | bytes, **options: object) -> ZoneText:
    return read_zone(text, "f.zone", None, **options)  # type: ignore[arg-type]


def lines_of(found: ZoneText) -> list[str]:
    return [
        f"{to_text(entry.owner)} {entry.rrset.ttl_seconds} {type_text(entry.rrset.rrtype)}"
        for entry in found.rrsets
    ]


SOA = "SOA ns1 hostmaster 1 7200 900 1209600 300"


@pytest.mark.parametrize(
    ("text", "apex"),
    [
        (f"$ORIGIN com.\n$TTL 60\nexample {SOA}\n", "example.com."),
        (f"$ORIGIN .\n$TTL 60\nmx1.example.com {SOA}\n", "mx1.example.com."),
        # Some exports have no $ORIGIN and omit the trailing dot of names.
        (f"example.com 60 IN {SOA}\nexample.com. A 192.0.2.1\n", "example.com."),
        (f"example.com. 60 IN {SOA}\n@ A 192.0.2.1\n", "example.com."),
        (f"$ORIGIN example.com\n$TTL 60\n@ {SOA}\n", "example.com."),
        (f";old.test. 60 {SOA}\nexample.com. 60 {SOA}\n", "example.com."),
        (f". 60 {SOA}\n", "."),
    ],
)
def test_the_zone_is_the_owner_of_the_soa(text: str, apex: str) -> None:
    found = whole(text)
    assert (found.apex and to_text(found.apex), found.problems) == (apex, [])


def test_a_file_that_names_nothing_is_reported_once() -> None:
    (problem,) = whole(f"@ 60 {SOA}\nwww A 192.0.2.1\n").problems
    assert problem.message.startswith("the file has relative names but no $ORIGIN: @ 60")
    (problem,) = whole(" A 192.0.2.1\n").problems
    assert problem.message == "this record has no owner name: A 192.0.2.1"


@pytest.mark.parametrize(
    ("text", "records"),
    [
        # A missing TTL is the $TTL default (RFC 2308), else the last explicit TTL (RFC 1035), else
        # the SOA's minimum.
        (f"a. 70 {SOA}\na. NS b.\na. 80 TXT x\na. A 192.0.2.1",
         ["a. 70 SOA", "a. 70 NS", "a. 80 TXT", "a. 80 A"]),
        # If the SOA has no TTL, its minimum applies to all records without one, as in Windows
        # exports.
        (f"a. {SOA}\na. 80 TXT x\na. A 192.0.2.1", ["a. 300 SOA", "a. 80 TXT", "a. 300 A"]),
        (f"$TTL 90\na. 70 {SOA}\na. NS b.", ["a. 70 SOA", "a. 90 NS"]),
        (f"a. 1w2d3h4m5s {SOA}", ["a. 788645 SOA"]),
        ("a. [AGE:3561234] 60 A 192.0.2.1", ["a. 60 A"]),
        ("a. IN 60 A 192.0.2.1\nb. 60 IN A 192.0.2.1\nc. CLASS1 A 192.0.2.1",
         ["a. 60 A", "b. 60 A", "c. 60 A"]),
    ],
)  # fmt: skip
def test_ttls_come_from_the_file(text: str, records: list[str]) -> None:
    found = whole(text)
    assert (lines_of(found), found.problems) == (records, [])


def test_a_record_before_any_ttl_is_reported() -> None:
    (problem,) = whole("a. A 192.0.2.1").problems
    assert problem.message.startswith(
        "this record has no TTL, and no default is set: begin the file with $TTL 3600"
    )


@pytest.mark.parametrize(
    ("text", "ttl", "warnings"),
    [
        # As in BIND, the first TTL of consecutive records wins, but a later group of records
        # overrides it.
        ("a. 60 A 192.0.2.1\na. 50 A 192.0.2.2\na. 55 A 192.0.2.3", 60, 2),
        ("a. 60 A 192.0.2.1\na. 50 A 192.0.2.2\nb. 9 A 192.0.2.3\na. 70 A 192.0.2.3", 70, 2),
    ],
)
def test_of_several_ttls_one_counts_with_a_warning(text: str, ttl: int, warnings: int) -> None:
    found = whole(text)
    assert lines_of(found)[0] == f"a. {ttl} A"
    assert [each.severity for each in found.problems] == [Severity.WARNING] * warnings


COMMENT = "this line uses the wrong comment marker: in zone files, comments begin with a semicolon"
CUT = "this line has an unquoted TXT value, which ends at a semicolon and is split at each space"


@pytest.mark.parametrize(
    ("text", "told"),
    [
        ("# The zone (old\n#a. A x\n// \"y\na. A 192.0.2.1", [f"1:1: warning: {COMMENT}"]),
        ("#. A 192.0.2.1", []),
        ("a. A 192.0.2.1 # web\na. A 192.0.2.2 // web", [f"1:1: warning: {COMMENT}"]),
        ("a. A 192.0.2 # web", ["1:1: this is not an IPv4 address: a. A 192.0.2 # web"]),
        ('a. TXT "x" # web', []),
        ("The. zone\na. A 192.0.2.1",
         ["1:1: 'zone' is not a record type, and a comment begins with a ;: The. zone"]),
        ("a. A 192.0.2.1\nb. zone", ["2:1: 'zone' is not a record type: b. zone"]),
        ("a. TXT v=DKIM1; k=rsa\nb. TXT v=spf1 mx -all\nc. TXT v=spf1", [f"1:1: warning: {CUT}"]),
        ("a. A 192.0.2.1\nb. TXT v=spf1 mx", [f"2:1: warning: {CUT}"]),
    ],
)  # fmt: skip
def test_the_intended_name_is_suggested(text: str, told: list[str]) -> None:
    found = whole(text, default_ttl_seconds=60)
    said = (*found.problems, *found.remarks)
    assert [str(each).removeprefix("f.zone:") for each in said] == told


def test_generated_and_included_records() -> None:
    files = {
        "sub/hosts": (b"www A 192.0.2.1\n$ORIGIN other.test.\n@ A 192.0.2.2\n$INCLUDE more\n"),
        "more": b"a A bad\n",
    }
    asked = []

    def include(name: str, file: str) -> tuple[str, bytes]:
        asked.append((name, file))
        return f"in-{name}", files[name]

    found = whole(
        '$TTL 60\n$ORIGIN a.test.\n$INCLUDE "sub/hosts" sub\n A 192.0.2.3\n'
        "$GENERATE 1-3/2 n$ MX 10 ${10,3}.b\n$include more\n",
        include=include,
    )
    assert asked == [("sub/hosts", "f.zone"), ("more", "in-sub/hosts"), ("more", "f.zone")]
    assert [f"{each.file}:{each.line} {to_text(each.owner)}" for each in found.rrsets] == [
        "in-sub/hosts:1 www.sub.a.test.",
        "in-sub/hosts:3 other.test.",
        "f.zone:4 a.test.",
        "f.zone:5 n1.a.test.",
        "f.zone:5 n3.a.test.",
    ]
    assert found.rrsets[-1].rrset.rdatas == (b"\0\x0a" + from_text("013.b.a.test."),)
    assert whole("$GENERATE 2-1 a$ A b", include=include).problems[0].message == (
        "the $GENERATE range 2-1 is empty: $GENERATE 2-1 a$ A b"
    )
    assert [(each.file, each.line) for each in found.problems] == [("in-more", 1), ("in-more", 1)]


@pytest.mark.parametrize(
    ("lines", "owner", "errors"),
    [
        ("$GENERATE 1-2 n$ A 192.0.2.$", "a.test.", 0),
        ("www A 192.0.2.9\n$GENERATE 1-2 n$ A 192.0.2.$", "www.a.test.", 0),
        ("www A 192.0.2.9\n$ORIGIN b\n$GENERATE 1-2 n$ A 192.0.2.$", "www.a.test.", 0),
        ("www A 192.0.2.9\n$GENERATE 255-256 n$ A 192.0.2.$", "www.a.test.", 1),
    ],
)
def test_generate_does_not_change_the_inherited_owner(lines, owner, errors) -> None:
    text = f"$TTL 60\n$ORIGIN a.test.\n@ {SOA}\n{lines}\n TXT inherited\n"
    found = whole(text, include=lambda name, _file: (name, b""))
    assert (to_text(found.rrsets[-1].owner), len(found.problems)) == (owner, errors)


def test_files_that_include_each_other_end() -> None:
    found = whole("$INCLUDE f.zone\n", include=lambda _name, _file: ("f.zone", b"$INCLUDE f.zone"))
    (problem,) = found.problems
    assert problem.message.startswith("f.zone includes itself")


def test_a_non_dns_type_is_distinguished() -> None:
    found = whole(f"$ORIGIN a.test.\n@ {SOA}\n@ ALIAS www.other.test.\nwww A 192.0.2.1\n")
    ((owner, special),) = found.specials
    assert to_text(owner) == "a.test."
    assert special in found.problems
    assert special.message.startswith("ALIAS at ")
    assert special.message.endswith("is not a DNS type: replace it with A and AAAA records")
    assert [type_text(each.rrset.rrtype) for each in found.rrsets] == ["SOA", "A"]
    # Route 53 exports an ALIAS record with the class AWS.
    found = whole(f"a.test. {SOA}\n@ 300 AWS ALIAS A d1.cdn.test. Z2FDTNDATAQYW2 false\n")
    assert [problem.message for _, problem in found.specials] == [special.message]
    # GoDaddy exports a parked domain as an A record with the value "Parked".
    found = whole(f"$ORIGIN a.test.\n@ {SOA}\n@\t600\t IN \tA\tParked\nwww A 192.0.2.1\n")
    ((owner, special),) = found.specials
    assert special.message.startswith(
        "A at a.test. is a GoDaddy placeholder, not an address: replace "
    )
    assert [type_text(each.rrset.rrtype) for each in found.rrsets] == ["SOA", "A"]


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (b"\0\0\0\2\0\0\0\1rest\n", "this is BIND's raw format: set masterfile-format text in "),
        (b"\0\0\0\3\0\0\0\1rest\n", "this is BIND's map format: convert the file with "),
        (b"\0\0\0\0\0\0", "this file begins with zero bytes: was there a crash while"),
        (b";BIND LOG V9.2\n", "this is a BIND journal, not a zone file: leave it out"),
        (b"\x1f\x8b\x08rest\n", "this file is compressed: unpack it"),
    ],
)
def test_files_that_are_no_text_have_one_problem(data: bytes, why: str) -> None:
    found = read_zone(data, "f.zone", ORIGIN)
    assert [str(each)[: len(why) + 12] for each in found.problems] == [f"f.zone:1:1: {why}"]
    assert not found.rrsets


# --- tests of the origin of relative names ------------------------------------------------------

EXPORT = """\
shop.test IN SOA ns1 host 7 3600 600 86400 300
@ 300 MX 10 mail
ftp.shop.test 300 CNAME www
www 300 CNAME web.hoster.test
"""


def test_relative_names_among_absolute_ones_belong_to_the_zone() -> None:
    found = read_zone(EXPORT, "export", None)
    assert not found.problems
    records = [
        f"{to_text(each.owner)} {rdata_text(each.rrset.rrtype, each.rrset.rdatas[0])}"
        for each in found.rrsets
    ]
    assert records == [
        "shop.test. ns1.shop.test. host.shop.test. 7 3600 600 86400 300",
        "shop.test. 10 mail.shop.test.",
        "ftp.shop.test. www.shop.test.",
        "www.shop.test. web.hoster.test.",
    ]


# --- tests of TTL parsing and defaults ----------------------------------------------------------

SOA_RDATA = bytes(18) + (300).to_bytes(4, "big")


@pytest.mark.parametrize(
    ("text", "found"),
    [("0", 0), ("1h30M", 5400), ("1w2d", 777_600), ("", None), ("1 h", None), ("IN", None)],
)
def test_a_time_has_units(text: str, found: int | None) -> None:
    assert seconds(text) == found


def test_a_record_has_the_default_else_the_last_ttl() -> None:
    ttls = Ttls()
    with pytest.raises(ValueError, match="this record has no TTL, and no default is set"):
        ttls.of(None, A, b"")
    assert [ttls.of(60, TYPE_NUMBERS["SOA"], SOA_RDATA), ttls.of(None, A, b"")] == [60, 60]
    ttls.default = 70
    assert [ttls.of(80, A, b""), ttls.of(None, A, b"")] == [80, 70]


def test_the_minimum_is_the_default_of_a_soa_without_ttl() -> None:
    ttls = Ttls()
    assert [ttls.of(each, TYPE_NUMBERS["SOA"], SOA_RDATA) for each in (None, 60, None)] == [
        300,
        60,
        300,
    ]


# --- warnings about probable mistakes -----------------------------------------------------------

CUT, ODD, WEB = "unquoted TXT value", "cannot parse", "URL, port or IP address"


@pytest.mark.parametrize(
    ("record", "told"),
    [
        ("TXT v=DKIM1", CUT),
        ("TXT v=spf1 mx -all", CUT),
        ("TXT v=spf1", None),
        ('TXT "v=spf1 mx -all"', None),
        ('TXT "v=spf1\xa0mx -all"', ODD),
        ('TXT "caf\xe9"', None),
        ("CNAME https://www.shop.test/", WEB),
        ("SRV 0 5 443 //www.shop.test", WEB),
        ("SRV 0 5 5060 sip.shop.test:5060", WEB),
        ("CNAME 192.0.2.1", WEB),
        ("MX 10 192.0.2.1.", None),
        ("MX 10 mail", None),
        ("CNAME 1.0/25.2.0.192.in-addr.arpa.", None),
        ("A 192.0.2.1", None),
    ],
)
def test_a_record_is_reported_if_it_was_probably_meant_otherwise(
    record: str, told: str | None
) -> None:
    rrtype, text = record.split(" ", 1)
    found = remark(type_number(rrtype), text)
    assert found is None if told is None else told in (found or "")
