"""Tests overlaying a profile's records on a customer's zone."""

from dataclasses import replace

from rrdns.features.hosted_zones.overlay import OverlayResult, overlaid, remaining
from rrdns.features.hosted_zones.schema import PARTS
from rrdns.model.names import ROOT, Prefix, from_text
from rrdns.model.rrtypes import CNAME, DNAME, MX, NS, TXT, A
from rrdns.model.rrtypes import SOA as TYPE_OF_SOA
from rrdns.model.zones import Contents, RRset, Soa

SOA = Soa(from_text("ns.filter.test."), b"\x0ahostmaster", True, 1, 2, 3, 4, 5, 6)
OWNERS = replace(SOA, mname=from_text("ns.panel.test."), serial=9)
FILTER, MAIL = b"\0\x0a" + from_text("mx.filter.test."), b"\0\x0a" + from_text("mail.shop.test.")


def _rrset(rrtype: int, rdata: bytes) -> RRset:
    return RRset(rrtype, 300, (rdata,))


def _sets(*found: tuple[str, int, bytes]) -> dict[Prefix, dict[int, RRset]]:
    sets: dict[Prefix, dict[int, RRset]] = {}
    for owner, rrtype, rdata in found:
        sets.setdefault(_prefix(owner), {})[rrtype] = _rrset(rrtype, rdata)
    return sets


def _prefix(owner: str) -> Prefix:
    return from_text(f"{owner}.").removesuffix(ROOT) if owner else b""


PROFILE = Contents(
    SOA,
    _sets(
        ("", NS, from_text("ns.filter.test.")),
        ("", MX, FILTER),
        ("", TXT, b"\x03new"),
        ("autoconfig", A, b"\x01\x01\x01\x01"),
    ),
)
ZONE = _sets(
    ("", NS, from_text("ns.panel.test.")),
    ("", MX, MAIL),
    ("", TXT, b"\x03old"),
    ("www", A, b"\x02\x02\x02\x02"),
    ("office", MX, MAIL),
)


def _rdata(found: OverlayResult, owner: str, rrtype: int) -> bytes:
    return found.contents.rrsets[_prefix(owner)][rrtype].rdatas[0]


def test_only_the_mx_of_the_apex() -> None:
    found = overlaid(ZONE, OWNERS, PROFILE, ["mx"])
    assert found.contents.soa == OWNERS
    assert found.contents.rrsets == {**ZONE, b"": {**ZONE[b""], MX: _rrset(MX, FILTER)}}
    assert found.covered == {(b"", MX): _rrset(MX, MAIL)}
    assert found.left_out == ()


def test_every_other_mx() -> None:
    found = overlaid(ZONE, OWNERS, PROFILE, ["mx-below"])
    assert _rdata(found, "", MX) == MAIL
    assert _rdata(found, "office", MX) == FILTER
    assert MX not in found.contents.rrsets[_prefix("www")]


def test_the_name_servers_and_the_mname() -> None:
    found = overlaid(ZONE, OWNERS, PROFILE, ["nameservers"])
    assert _rdata(found, "", NS) == SOA.mname
    assert found.contents.soa == replace(OWNERS, mname=SOA.mname)
    assert _rdata(found, "", MX) == MAIL


def test_the_records_of_the_profile() -> None:
    found = overlaid(ZONE, OWNERS, PROFILE, ["records"])
    assert _rdata(found, "", TXT) == b"\x03new"
    assert _rdata(found, "autoconfig", A) == b"\x01\x01\x01\x01"
    assert _rdata(found, "", NS) == from_text("ns.panel.test.")
    assert _rdata(found, "", MX) == MAIL
    assert found.covered == {(b"", TXT): _rrset(TXT, b"\x03old")}


def test_equal_records_replace_nothing() -> None:
    zone = _sets(("", NS, SOA.mname), ("", MX, FILTER))
    made = overlaid(zone, replace(OWNERS, mname=SOA.mname), PROFILE, ["mx", "nameservers"])
    assert [(*key, rrset.ttl_seconds) for key, rrset in made.covered.items()] == [
        (b"", NS, 300),
        (b"", MX, 300),
        (b"", TYPE_OF_SOA, OWNERS.ttl_seconds),
    ]
    assert not any(rrset.rdatas for rrset in made.covered.values())


def test_an_empty_zone_is_the_profile() -> None:
    found = overlaid({}, None, PROFILE, ["mx", "records"])
    assert found.contents == PROFILE


def test_a_profile_with_errors_adds_nothing() -> None:
    found = overlaid(ZONE, OWNERS, Contents(SOA, {}), ["mx", "mx-below", "nameservers"])
    assert found.contents.rrsets == ZONE


def test_records_without_a_place_are_left_out() -> None:
    def left_out(owner: str, rrtype: int, *, profile: tuple[str, int] = ("autoconfig", A)) -> bool:
        contents = Contents(SOA, _sets((*profile, ROOT)))
        found = overlaid(_sets((owner, rrtype, ROOT)), OWNERS, contents, ["records"])
        assert found.left_out in ((), ((_prefix(profile[0]), profile[1]),))
        return bool(found.left_out)

    assert left_out("autoconfig", CNAME)
    assert left_out("autoconfig", TXT, profile=("autoconfig", CNAME))
    assert not left_out("autoconfig", CNAME, profile=("autoconfig", CNAME))
    assert not left_out("other", TXT, profile=("autoconfig", CNAME))
    assert not left_out("autoconfig", TXT)
    # A delegation hides its own name and all below; a DNAME only what is below.
    assert left_out("autoconfig", NS)
    assert left_out("sub", NS, profile=("a.sub", A))
    assert left_out("sub", DNAME, profile=("a.sub", A))
    assert not left_out("sub", DNAME, profile=("sub", A))
    assert not left_out("", NS)


def test_the_remains_of_an_expired_zone() -> None:
    found = remaining({}, PROFILE, ["mx", "mx-below", "records"])
    assert found.is_partial
    assert found.soa.serial == 0
    assert found.rrsets == {
        b"": {MX: _rrset(MX, FILTER), TXT: _rrset(TXT, b"\x03new")},
        _prefix("autoconfig"): {A: _rrset(A, b"\x01\x01\x01\x01")},
    }
    last = remaining({**ZONE, **_sets(("autoconfig", CNAME, SOA.mname))}, PROFILE, PARTS)
    assert last.rrsets == {
        b"": {NS: PROFILE.rrsets[b""][NS], MX: _rrset(MX, FILTER), TXT: _rrset(TXT, b"\x03new")},
        _prefix("office"): {MX: _rrset(MX, FILTER)},
    }
