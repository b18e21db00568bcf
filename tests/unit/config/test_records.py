"""RRsets from several sources: which may stand together, and how static records are read."""

from typing import Any

import pytest
from support.worlds.reports import make_report, said
from support.worlds.snapshots import host

from rrdns.config.records import RecordReader, Rrsets
from rrdns.config.validation import check
from rrdns.model.names import from_text
from rrdns.model.rrtypes import CNAME, NS, TXT, A
from rrdns.model.zones import RRset
from rrdns.zonefile.rdata import parse_rdata

APEX = from_text("example.com.")
DNAME = 39
WWW, BELOW = b"\3www", b"\1a\3www"


def collect(*sets: tuple[bytes, int], hosts: tuple[bytes, ...] = ()) -> list[str]:
    """Return what is said of RRsets at these owners, beside some hosts."""
    report = make_report()
    rrsets = Rrsets(report)
    for owner, rrtype in sets:
        rrsets.add(owner, RRset(rrtype, 60, (b"",)), report.at())
    rrsets.check({owner: host("any.example.com.") for owner in hosts})
    return said(report)


def test_records_that_may_stand_together() -> None:
    sets = ((WWW, A), (WWW, TXT), (b"", DNAME), (b"", NS), (b"\1b", CNAME))
    assert collect(*sets[:2], *sets[4:], hosts=(b"\3mx1",)) == []
    assert collect(*sets[2:4]) == []
    assert collect((WWW, TXT), hosts=(WWW,)) == []


@pytest.mark.parametrize(
    ("sets", "hosts", "expected"),
    [
        (((WWW, A),), (WWW,), "www is a host, whose addresses rrdns answers: remove this A"),
        (
            ((WWW, CNAME),),
            (WWW,),
            "www is a host, whose addresses rrdns answers: remove this CNAME",
        ),
        (((b"", CNAME),), (), "the apex has SOA and NS, so it cannot have a CNAME: use A and AAAA"),
        (((WWW, CNAME), (WWW, TXT)), (), "www has other records, so it cannot have a CNAME, too"),
        (((WWW, DNAME), (BELOW, A)), (), "a.www A stands below the DNAME of www, which hides it"),
        (((WWW, DNAME), (WWW, NS)), (), "www has a DNAME, so it cannot be delegated, too"),
        (((WWW, DNAME),), (BELOW,), "this DNAME would hide the host a.www: remove one"),
        (((b"", DNAME),), (WWW,), "this DNAME would hide the host www: remove one"),
    ],
)
def test_records_that_exclude_each_other(
    sets: tuple[tuple[bytes, int], ...], hosts: tuple[bytes, ...], expected: str
) -> None:
    assert collect(*sets, hosts=hosts) == [f"error: {expected}"]


def test_a_set_has_one_source_and_the_first_one_counts() -> None:
    report = make_report("a: 1\nb: 2\n")
    rrsets, first = Rrsets(report), RRset(A, 60, (b"1234",))
    rrsets.add(WWW, first, report.at("a"))
    rrsets.add(WWW, RRset(A, 60, (b"5678",)), report.at("b"))
    assert said(report) == ["error: www A stands already at a (line 1): keep one of the two"]
    assert rrsets.sets == {WWW: {A: first}}
    rrsets.add(b"", RRset(CNAME, 60, (b"\1a\0", b"\1b\0")), report.at("a"))
    assert said(report) == ["error: a name has at most one CNAME: keep one value"]


def read(records: str, apex: bytes | None = APEX) -> tuple[dict[Any, Any], list[str]]:
    """Return the RRsets of `records` in the YAML text of a zone, and what is said of them."""
    text = f"zones:\n  z: {{nameservers: {{}}, records: {records}}}\n"
    model = check("rrdns.yaml", text.replace("{}", "{ns.test.: []}")).root.zones["z"]
    report = make_report(text)
    rrsets = Rrsets(report)
    RecordReader(report, parse_rdata).read(("zones", "z"), apex, model.records, 300, rrsets)
    return rrsets.sets, said(report)


def test_static_records_have_the_default_ttl_or_their_own() -> None:
    sets, told = read("{www: [{type: a, value: 192.0.2.1}, {type: TXT, values: [x, y], ttl: 5}]}")
    assert told == []
    assert sets == {WWW: {A: RRset(A, 300, (b"\xc0\0\2\1",)), TXT: RRset(TXT, 5, (b"\1x", b"\1y"))}}


@pytest.mark.parametrize(
    ("record", "expected"),
    [
        ("type: ALIAS, value: x", "ALIAS is a special of some providers, not a DNS type"),
        ("type: SOA, value: x", "the SOA is made from soa: remove this record"),
        ("type: ANY, value: x", "ANY is no type of data, only of questions and messages"),
        (
            "type: RRSIG, value: x",
            "RRSIG is made by signing: remove this record, and set dnssec: true",
        ),
        ("type: A", "needs value (one) or values (a list), and not both"),
        ("type: A, value: 192.0.2.1, values: [192.0.2.2]", "needs value (one) or values (a list)"),
        ("type: A, values: [192.0.2.1, 192.0.2.1]", "this value stands twice: remove one"),
        ("type: A, values: []", "the list is empty: name a value"),
        ("type: A, value: 192.0.2.x", ""),
    ],
)
def test_a_record_that_cannot_be(record: str, expected: str) -> None:
    (told,) = read(f"{{www: {{{record}}}}}")[1]
    assert told.startswith(f"error: {expected}")


def test_the_name_servers_of_the_apex_stand_elsewhere() -> None:
    assert read('{"@": {type: NS, value: ns.test.}}')[1] == [
        "error: the NS of the apex are made from nameservers: remove this record"
    ]
    assert read("{www: {type: NS, value: ns.test.}}")[1] == []


def test_owners_are_in_the_zone_and_relative_in_a_profile() -> None:
    record = "{type: TXT, value: x}"
    assert list(read(f"{{www.example.com.: {record}}}")[0]) == [WWW]
    assert read(f"{{www.test.: {record}}}") == ({}, ["error: 'www.test.' is not in this zone"])
    assert list(read(f"{{www: {record}}}", None)[0]) == [WWW]
    assert read(f"{{www.test.: {record}}}", None)[1] == [
        "error: in a profile, keys are relative to each domain: remove the final dot"
    ]
