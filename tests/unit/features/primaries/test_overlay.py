"""Tests which records are served for a zone transferred from a primary."""

from dataclasses import replace

from support.worlds.snapshots import contents

from rrdns.features.primaries.model import Primary, PrimarySource
from rrdns.features.primaries.overlay import expired_zone, fed_zone
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.model.names import from_text
from rrdns.model.rrtypes import CNAME, DNSKEY, MX, NS, SOA, A
from rrdns.model.zones import Profile, RRset

APEX = from_text("shop.test")
FEED = PrimarySource("192.0.2.1:53", "default", (Primary("192.0.2.1"),), ("mx",), (APEX,))
PROFILE = Profile("default", contents("@ MX 10 mx.filter.test.", "any."))
OURS = PROFILE.contents.rrsets[b""][MX]
SERVER = RRset(NS, 60, (from_text("ns.panel.test"),))
OWN = RRset(MX, 60, (b"\0\x0a" + from_text("mail.shop.test"),))
ADDRESS = RRset(A, 60, (bytes(4),))
KEY = RRset(DNSKEY, 60, (bytes(8),))
START = RRset(SOA, 60, (SERVER.rdatas[0] + APEX + (7).to_bytes(4, "big") + bytes(16),))
VERSION = ZoneVersion(START, {(b"", NS): SERVER, (b"", MX): OWN, (b"\3www", A): ADDRESS})


def test_the_profile_stands_over_the_owners_zone() -> None:
    zone, told = fed_zone(APEX, FEED, PROFILE, VERSION, is_signed=False)
    assert told == ()
    assert zone.contents.soa.serial == 7
    assert zone.contents.rrsets == {b"": {NS: SERVER, MX: OURS}, b"\3www": {A: ADDRESS}}
    assert zone.hosted is not None
    assert (zone.hosted.file, zone.hosted.replaced) == (FEED.name, {(b"", MX): OWN})


def test_signatures_of_others_are_left_out() -> None:
    signed = ZoneVersion(START, {**VERSION.rrsets, (b"", DNSKEY): KEY})
    for is_signed in (True, False):
        zone, told = fed_zone(APEX, FEED, PROFILE, signed, is_signed=is_signed)
        assert zone.contents.rrsets == {b"": {NS: SERVER, MX: OURS}, b"\3www": {A: ADDRESS}}
        assert ["set `dnssec: true` in the profile" in text for text in told] == [True] * (
            not is_signed
        )


def test_a_zone_without_name_servers_gets_the_profiles() -> None:
    version = ZoneVersion(START, {(b"", MX): OWN})
    zone, told = fed_zone(APEX, FEED, PROFILE, version, is_signed=False)
    assert zone.contents.rrsets[b""] == PROFILE.contents.rrsets[b""]
    assert told == ("the apex has no NS: the profile's NS records are served",)


def test_records_that_cannot_be_placed_are_reported() -> None:
    alias = RRset(CNAME, 60, (APEX,))
    many = {(bytes([1, number]), CNAME): alias for number in range(97, 110)}
    texts = {(bytes([1, number]), A): ADDRESS for number in range(97, 110)}
    version = ZoneVersion(
        START, {**VERSION.rrsets, **many, **texts, (b"\x0cautodiscover", A): ADDRESS}
    )
    ours = contents("@ MX 10 mx.filter.test.\nautodiscover CNAME mail.filter.test.", "any.")
    feed = replace(FEED, overlay=("mx", "records"))
    _, told = fed_zone(APEX, feed, Profile("default", ours), version, is_signed=False)
    assert len(told) == 12
    assert told[0].startswith("a.shop.test. A is left out")
    assert told[10] == "13 RRsets are left out in total"
    assert told[11].startswith("autodiscover.shop.test. CNAME of the profile default is left out")


def test_the_mail_goes_on_without_a_valid_version() -> None:
    for version in (None, VERSION):
        zone = expired_zone(APEX, FEED, PROFILE, version)
        assert zone.contents.is_partial
        assert zone.contents.rrsets == {b"": {MX: OURS}}


def test_an_alias_alongside_other_records_counts() -> None:
    alias = RRset(CNAME, 60, (APEX,))
    version = ZoneVersion(
        START, {**VERSION.rrsets, (b"\3www", CNAME): alias, (b"\1a", CNAME): alias}
    )
    zone, told = fed_zone(APEX, FEED, PROFILE, version, is_signed=False)
    assert [text.partition(":")[0] for text in told] == ["www.shop.test. A is left out"]
    assert zone.contents.rrsets[b"\3www"] == {CNAME: alias}
    assert zone.contents.rrsets[b"\1a"] == {CNAME: alias}
