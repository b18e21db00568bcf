"""Tests the changes and warnings that the move of a zone reports."""

import re

import pytest
from support.zones.moves import SOA, ZONE, move, zone

from rrdns.features.import_zone.report import changes, warnings


def test_each_changed_rrset_is_listed():
    text = ZONE + 'ns1 CNAME a.test.\nkey TXT "v=DKIM1; " "p=AB"\nwww A 192.0.2.80\n'
    soa, *others = changes(move(text, is_pool=True))
    assert soa.startswith("example.com. SOA: ns.provider.test. ")
    assert [line.replace(".example.com.", "") for line in others] == [
        "example.com. NS: ns.provider.test. (TTL 900) -> ns1, ns2 (TTL 3600)",
        "mx1 A: 192.0.2.1 (TTL 900) -> 192.0.2.1, 192.0.2.2 (TTL 60)",
        "mx2 A: 192.0.2.2 (TTL 900) -> 192.0.2.1, 192.0.2.2 (TTL 60)",
        "ns1 CNAME: a.test. (TTL 900) -> none",
        "ns1 A: none -> 198.51.100.53 (TTL 3600)",
        "key TXT: its strings are joined, and split again every 255 bytes",
        "ns2 A: none -> 203.0.113.53 (TTL 3600)",
    ]


def test_a_prepared_zone_gets_only_the_warnings_that_always_apply():
    pool, ds = warnings(move(ZONE + "ns1 A 198.51.100.53\ncheck MX 10 ns1\n", is_pool=True))
    assert re.search("IMAP.*certificate.*backup MX", pool)
    assert "import the old keys, or remove the DS record and wait for its TTL" in ds


def test_the_ds_record_of_an_imported_child_is_named():
    planned = move(f"{ZONE}eu NS a.test.\neu DS 1 13 2 {'ab' * 32}\n", zone(SOA, "eu"))
    assert "their DS records: eu.example.com." in " ".join(warnings(planned))


@pytest.mark.parametrize(
    ("more", "options", "pattern"),
    [
        ("", {}, "no failover: mx1, mx2; add --pool"),
        ("imap CNAME mx1", {"is_pool": True}, "no failover: mx1$"),
        ("mx2 A 192.0.2.3", {}, "no failover: mx1; if that is a load balancer.*backup MX"),
        ("mx2 A 192.0.2.3", {"is_pool": True}, "--pool changed no addresses.*backup MX"),
        ("imap CNAME mx1", {}, "mx1 gains no addresses.*imap; drains"),
        ("lists MX 10 lists\n A 192.0.2.7\nmx9 A 192.0.2.9", {}, "static.*lists, mx9; .*--host"),
        ("mx1 AAAA 2001:db8::1", {}, r"a guess.*192.0.2.1 \+ 2001:db8::1$"),
        ("_25._tcp.mx2 CNAME a.test.", {}, "TLSA records of mx2 stay static"),
        ("mx1 A 10.0.0.1", {}, "private addresses: 10.0.0.1"),
        ("ns1 A 192.0.2.9\nntp CNAME ns1", {}, "ns1 loses.*ntp CNAME"),
        ("ns1 CNAME a.test.", {}, "ns1 loses"),
        ("shop NS ns2", {}, "would not serve them: shop"),
        ("", {"servers": {"ns.other.test.": ()}}, "ns.other.test. is in another zone"),
    ],
)
def test_warnings(more, options, pattern):
    text = "\n".join(warnings(move(ZONE + more, **options))).replace(".example.com.", "")
    assert re.search(pattern, text, re.MULTILINE), text


def test_round_robin_names_that_stay_static_are_named():
    more = "www A 192.0.2.80\n A 192.0.2.81\nns1 A 192.0.2.53\n A 192.0.2.54\n"
    more += "inbound A 192.0.2.1\n A 192.0.2.2\n*.in A 192.0.2.1\n A 192.0.2.2\nnode1 A 192.0.2.1\n"
    text = next(warnings(move(ZONE + more))).replace(".example.com.", "")
    assert "without health checks: inbound, *.in, www;" in text
    assert "A wildcard cannot be a host" in text


def test_an_mx_name_that_only_a_wildcard_resolves_is_named():
    planned = move(ZONE + "@ MX 30 mx3\n* A 192.0.2.1\n")
    text = next(warnings(planned)).replace(".example.com.", "")
    assert "without health checks: *;" in text
    assert text.endswith("point them at your hosts. These MX names depend on a wildcard: mx3")
    assert planned.hosts == move(ZONE).hosts
