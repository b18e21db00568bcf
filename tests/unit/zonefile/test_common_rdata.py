"""Tests that the fast RDATA parser agrees with dnspython, or leaves the record to it."""

import dns.name
import dns.rdata
import pytest

from rrdns.model.names import from_text
from rrdns.model.rrtypes import type_number
from rrdns.zonefile.common_rdata import plain_rdata

ORIGIN = from_text("zone.test.")


@pytest.mark.parametrize(
    ("rrtype", "text"),
    [
        ("A", "192.0.2.1"),
        ("AAAA", "2001:DB8::1"),
        ("AAAA", "::ffff:192.0.2.1"),
        ("NS", "Ns1.Panel.test."),
        ("CNAME", "www"),
        ("PTR", "@"),
        ("MX", "10  mail"),
        ("TXT", '"v=spf1 a:x.test; -all"'),
        ("TXT", '""'),
        ("SOA", "ns1 Hostmaster.panel.test. 4294967295 1 2\t3 4"),
    ],
)
def test_common_rdata_matches_dnspython(rrtype: str, text: str) -> None:
    origin = dns.name.from_wire(ORIGIN, 0)[0]
    known = dns.rdata.from_text("IN", rrtype, text, origin, relativize=False)
    assert plain_rdata(type_number(rrtype), text, ORIGIN) == known.to_wire(origin=origin)


@pytest.mark.parametrize(
    ("rrtype", "text"),
    [
        ("A", "192.0.2.256"),
        ("A", "192.0.2.01"),
        ("A", "192.0.2.1 192.0.2.2"),
        ("AAAA", "2001:db8::1::"),
        ("MX", "70000 mail"),
        ("MX", "mail"),
        ("NS", "a..b"),
        ("NS", ".".join(["a" * 63] * 4)),
        ("TXT", "bare"),
        ("TXT", r'"with \"quotes"'),
        ("TXT", '"' + "x" * 256 + '"'),
        ("SOA", "ns1 root 4294967296 1 2 3 4"),
        ("SOA", "ns1 root 1 1h 2 3 4"),
        ("SRV", "1 2 3 www"),
    ],
)
def test_unusual_rdata_is_left(rrtype: str, text: str) -> None:
    assert plain_rdata(type_number(rrtype), text, ORIGIN) is None
