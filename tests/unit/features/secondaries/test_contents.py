"""Tests which records an outgoing zone transfer contains."""

import warnings
from dataclasses import replace

import dns.name
import dns.node
import dns.rdata
import dns.rdataset
import dns.rrset
from dns.rdataclass import IN
from dns.rdatatype import DNSKEY, NS, NSEC, RRSIG, RdataType
from support.worlds.signing import NOW, signed
from support.worlds.snapshots import contents, host, snapshot
from support.worlds.tables import CONFIGURATION, snapshot_of

from rrdns.dns.places import NameLocation
from rrdns.features.secondaries.contents import records, soa_of, zone_at
from rrdns.model.names import from_text
from rrdns.model.rrtypes import TXT
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset

with warnings.catch_warnings():
    # Importing dns.dnssec warns about deprecated algorithms, which these tests do not use.
    warnings.simplefilter("ignore")
    import dns.dnssec

APEX = from_text("example.com")
CUSTOMER = from_text("customer.test")


def place(found: Snapshot, apex: bytes = APEX) -> NameLocation:
    zone = zone_at(found, apex)
    assert zone is not None
    return zone


def test_zones_and_domains_are_transferred_and_other_names_are_not() -> None:
    found = snapshot_of(CONFIGURATION)
    assert place(found).contents is found.zones[APEX].contents
    assert place(found, CUSTOMER).contents is found.profiles["default"].contents
    assert zone_at(found, from_text("www.example.com")) is None
    assert zone_at(found, from_text("elsewhere.test")) is None


def test_the_soa_of_a_domain_is_its_own() -> None:
    found = snapshot_of(CONFIGURATION)
    (rdata,) = soa_of(found, place(found, CUSTOMER)).rdatas
    assert b"\x0ahostmaster" + CUSTOMER in rdata


def test_a_host_has_all_its_selected_addresses_once() -> None:
    busy = host("mx1.example.com", *(f"192.0.2.{number % 12}" for number in range(1, 15)))
    found = snapshot({"example.com": contents("www A 192.0.2.80", "example.com", {"mx1": busy})})
    rows = {(owner, rrset.rrtype): rrset for owner, rrset in records(found, place(found))}
    assert set(rows) == {(b"", 2), (b"\3www", 1), (b"\3mx1", 1)}
    assert len(rows[b"\3mx1", 1].rdatas) == 12
    assert rows[b"\3mx1", 1].ttl_seconds == 60


Sets = dict[tuple[dns.name.Name, int], dns.rrset.RRset]


def transferred(found: Snapshot, apex: bytes) -> tuple[Sets, Sets]:
    """Return the RRsets of a transfer, and its RRSIGs keyed by owner and covered type."""
    zone = place(found, apex)
    rows: dict[tuple[dns.name.Name, int, bool], tuple[int, list[dns.rdata.Rdata]]] = {}
    for owner, rrset in ((b"", soa_of(found, zone)), *records(found, zone)):
        name = dns.name.from_wire(owner + apex, 0)[0]
        for wire in rrset.rdatas:
            rrtype = RdataType.make(rrset.rrtype)
            rdata = dns.rdata.from_wire(IN, rrtype, wire, 0, len(wire))
            is_signature = rrtype == RRSIG
            key = name, int(rdata.covers() if is_signature else rrtype), is_signature
            rows.setdefault(key, (rrset.ttl_seconds, []))[1].append(rdata)
    sets: tuple[Sets, Sets] = {}, {}
    for (name, covered, is_signature), (ttl, rdatas) in rows.items():
        sets[is_signature][name, covered] = dns.rrset.from_rdata_list(name, ttl, rdatas)
    return sets


def test_every_record_of_a_signed_zone_is_signed_but_for_delegations() -> None:
    many = CONFIGURATION.replace(
        "mx3: {role: primary, max_answers: 2}", "mx3: {role: primary, max_answers: 1}"
    )
    found = signed(snapshot_of(many), unsigned=["wild"])
    for apex in (APEX, CUSTOMER, from_text("wild.example")):
        rrsets, signatures = transferred(found, apex)
        top = dns.name.from_wire(apex, 0)[0]
        keys: dict[dns.name.Name, dns.node.Node | dns.rdataset.Rdataset]
        keys = {top: rrsets[top, DNSKEY]}
        cuts = {name for name, rrtype in rrsets if rrtype == NS and name != top}
        for (name, rrtype), rrset in rrsets.items():
            if name in cuts and rrtype == NS:
                assert (name, rrtype) not in signatures
            else:
                dns.dnssec.validate(rrset, signatures[name, rrtype], keys, now=NOW)
        assert {name for name, rrtype in rrsets if rrtype == NSEC} == {name for name, _ in rrsets}


def test_a_domain_below_a_signed_zone_is_delegated_in_it() -> None:
    found = signed(snapshot_of(CONFIGURATION))
    rrsets, signatures = transferred(found, APEX)
    child = dns.name.from_text("sub.example.com")
    assert (child, NS) in rrsets
    assert (child, NS) not in signatures
    assert (child, 43) in signatures


def test_records_hidden_by_a_domain_stay_out_of_the_parent_zone() -> None:
    above = snapshot_of(CONFIGURATION)
    zone = above.zones[APEX]
    below = {b"\x01x\x03sub": {TXT: RRset(TXT, 60, (b"\x06hidden",))}}
    changed = replace(zone.contents, rrsets={**zone.contents.rrsets, **below})
    zones = {**above.zones, APEX: replace(zone, contents=changed)}
    found = signed(replace(above, zones=zones), unsigned=["default"])
    rrsets, signatures = transferred(found, APEX)
    child = dns.name.from_text("sub.example.com")
    assert {rrtype for name, rrtype in rrsets if name.is_subdomain(child)} == {NS, NSEC}
    assert {rrtype for name, rrtype in signatures if name.is_subdomain(child)} == {NSEC}


def test_the_serial_follows_the_signatures() -> None:
    found = signed(snapshot_of(CONFIGURATION))
    zone = place(found, CUSTOMER)
    assert zone.signed is not None
    since = zone.signed.signer.since(CUSTOMER)
    assert since.to_bytes(4, "big") in soa_of(found, zone).rdatas[0]
