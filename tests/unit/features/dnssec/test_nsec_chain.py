"""Tests the names, order and type bitmaps of the NSEC chain."""

from support.worlds.snapshots import contents, host, soa

from rrdns.features.dnssec.model import Link
from rrdns.features.dnssec.nsec_chain import make_links
from rrdns.model.names import from_text, prefix_to_text
from rrdns.model.rrtypes import DNSKEY, DS, type_text
from rrdns.model.zones import RRset

ZONE = """
z A 192.0.2.1
a.z TYPE1234 \\# 0
*.z TXT x
deep.er.most CAA 0 issue "x"
sub NS ns.sub
sub A 192.0.2.9
ns.sub A 192.0.2.2
safe NS ns.other.test.
safe DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000
"""


def types(link: Link, families: int = 0) -> str:
    octets, found = link.bitmaps[families], []
    while octets:
        window, length = octets[:2]
        for index, octet in enumerate(octets[2 : 2 + length]):
            found += [window << 8 | index * 8 + bit for bit in range(8) if octet & 0x80 >> bit]
        octets = octets[2 + length :]
    return " ".join(map(type_text, found))


def test_the_chain_has_every_name_with_records_once_in_canonical_order() -> None:
    hosts = {"mx": host("mx.test.", "192.0.2.7", ttl_seconds=30)}
    zone = contents(ZONE, "test.", hosts, soa(3600, 60))
    ours = {from_text("child", b""): RRset(DS, 60, (b"",)), from_text("open.er", b""): None}
    links = make_links(zone, [DNSKEY], ours)
    assert [(prefix_to_text(link.owner), types(link)) for link in links] == [
        ("", "NS SOA RRSIG NSEC DNSKEY"),
        ("child", "NS DS RRSIG NSEC"),
        ("open.er", "NS RRSIG NSEC"),
        ("deep.er.most", "RRSIG NSEC CAA"),
        ("mx", "RRSIG NSEC"),
        ("safe", "NS DS RRSIG NSEC"),
        ("sub", "NS RRSIG NSEC"),
        ("z", "A RRSIG NSEC"),
        ("*.z", "TXT RRSIG NSEC"),
        ("a.z", "RRSIG NSEC TYPE1234"),
    ]
    assert [link.next for link in links] == [*(link.owner for link in links[1:]), b""]


def test_a_host_has_a_bitmap_for_each_set_of_families() -> None:
    zone = contents("", "test.", {"": host("test.", "192.0.2.7", ttl_seconds=30)}, soa(3600, 60))
    (link,) = make_links(zone, [], {})
    assert [types(link, families) for families in range(4)] == [
        "NS SOA RRSIG NSEC",
        "A NS SOA RRSIG NSEC",
        "NS SOA AAAA RRSIG NSEC",
        "A NS SOA AAAA RRSIG NSEC",
    ]
    assert link.ttl_seconds == 30


def test_the_ttl_is_that_of_negative_answers() -> None:
    assert make_links(contents("", "test.", None, soa(3600, 90)), [], {})[0].ttl_seconds == 90
    assert make_links(contents("", "test.", None, soa(50, 90)), [], {})[0].ttl_seconds == 50
