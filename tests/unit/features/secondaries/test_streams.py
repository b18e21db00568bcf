"""Tests that dnspython can parse transfer messages, for any zone size and QNAME letter case."""

import dns.message
import dns.rrset
import pytest

from rrdns.dns.message import opt_record
from rrdns.dns.query import Query, scan
from rrdns.features.secondaries.model import Change
from rrdns.features.secondaries.streams import (
    MESSAGE_BYTES,
    apex_reference,
    encode,
    incremental,
    messages,
    whole,
)
from rrdns.model.names import from_text
from rrdns.model.zones import RRset

APEX = from_text("example.com")
SOA = RRset(6, 3600, (b"\2ns" + APEX + b"\4root" + APEX + (9).to_bytes(4, "big") + bytes(16),))
OLD = b"\2ns" + APEX + b"\4root" + APEX + (8).to_bytes(4, "big") + bytes(16)


def query_for(name: str = "example.com.") -> Query:
    query = scan(dns.message.make_query(name, "AXFR").to_wire())
    assert query is not None
    return query


def read(wires: list[bytes]) -> list[dns.rrset.RRset]:
    """Return the records of all messages, each as a separate RRset."""
    found = []
    for wire in wires:
        message = dns.message.from_wire(wire, one_rr_per_rrset=True)
        assert str(message.question[0].name).lower() == "example.com."
        found += message.answer
    return found


@pytest.mark.parametrize("asked", ["example.com.", "eXample.com."])
@pytest.mark.untraced
def test_a_zone_stands_between_its_soa_twice(asked: str) -> None:
    query = query_for(asked)
    apex = apex_reference(query.question, APEX)
    assert (len(apex) == 2) is (asked == "example.com.")
    rows = [
        row
        for number in range(1000)
        for row in encode(b"\5n" + b"%04d" % number, RRset(1, 60, (bytes(4), b"\1\2\3\4")), apex)
    ]
    wires = list(messages(query, whole(SOA, rows, apex), b""))
    assert len(wires) > 1
    assert all(len(wire) <= MESSAGE_BYTES for wire in wires)
    records = read(wires)
    assert len(records) == 2002
    assert records[0] == records[-1]
    assert records[0].rdtype == 6
    assert records[1].to_text() == "n0000.example.com. 60 IN A 0.0.0.0"
    assert records[-2].to_text() == "n0999.example.com. 60 IN A 1.2.3.4"


def test_each_message_has_the_opt() -> None:
    row = b"\xc0\x0c\0\x10\0\1\0\0\0\0\x27\x10" + bytes(10_000)
    opt = opt_record(1232)
    first, second = messages(query_for(), [row, row], opt)
    for wire in (first, second):
        assert wire.endswith(opt)
        assert wire[10:12] == b"\0\1"


def test_one_large_record_is_a_message() -> None:
    row = b"\xc0\x0c\0\x10\0\1\0\0\0\0\xc3\x50" + bytes(50_000)
    assert [len(wire) > 50_000 for wire in messages(query_for(), [row], b"")] == [True]


def test_changes_stand_between_the_soas_that_they_lead_from_and_to() -> None:
    gone, come = (RRset(1, 60, (bytes([number]) * 4,)) for number in (1, 2))
    change = Change(OLD, SOA.rdatas[0], ((b"\3www", gone),), ((b"\3www", come),))
    (wire,) = messages(query_for(), incremental(SOA, [change], b"\xc0\x0c"), b"")
    found = [(each.rdtype.name, each[0].to_text().split()[:3][-1]) for each in read([wire])]
    assert found == [
        ("SOA", "9"), ("SOA", "8"), ("A", "1.1.1.1"), ("SOA", "9"), ("A", "2.2.2.2"), ("SOA", "9"),
    ]  # fmt: skip
