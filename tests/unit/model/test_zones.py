"""The derived properties of zone contents and SOA records."""

import pytest
from support.worlds.assessments import Assessed
from support.worlds.snapshots import contents, host, member, snapshot, soa

from rrdns.model.endpoints import Endpoint
from rrdns.model.hosts import Choice, Selection
from rrdns.model.names import ROOT, from_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.targets import (
    Check,
    Family,
    ProbeResult,
    ProbeSettings,
    Reason,
    Target,
    TargetKey,
)
from rrdns.model.zones import Contents


def test_a_target_knows_its_family_and_packed_address() -> None:
    ipv4 = Target("192.0.2.1", ProbeSettings(port=2525, check=Check.TCP))
    ipv6 = Target("2001:db8::1", ProbeSettings())
    assert ipv4.key == TargetKey("192.0.2.1", 2525, Check.TCP)
    assert (ipv4.family, ipv6.family) == (Family.IPV4, Family.IPV6)
    assert (Family.IPV4.rrtype, Family.IPV6.rrtype) == (A, AAAA)
    assert ipv4.packed == bytes([192, 0, 2, 1])
    assert ipv6.packed == bytes.fromhex("20010db8000000000000000000000001")


def test_only_ok_passes() -> None:
    assert [reason for reason in Reason if ProbeResult(reason).ok] == [Reason.OK]


def test_a_host_keeps_its_families_separate_and_in_order() -> None:
    mx_host = host("mx1.test.", "192.0.2.2", "2001:db8::1", "192.0.2.1")
    assert [each.target.address for each in mx_host.considered(Family.IPV4)] == [
        "192.0.2.2",
        "192.0.2.1",
    ]
    assert [each.target.address for each in mx_host.considered(Family.IPV6)] == ["2001:db8::1"]


def test_a_selection_lists_the_selected_addresses() -> None:
    one, two = member("a", "192.0.2.1"), member("b", "192.0.2.2")
    selection = Selection(
        host("mx1.test."),
        Family.IPV4,
        (Choice(one, Assessed.DOWN, False, "down"), Choice(two, Assessed.UP, True, "healthy")),
        failopen=False,
        degraded=False,
    )
    assert selection.selected == (two,)


@pytest.mark.parametrize(("ttl", "minimum", "negative"), [(3600, 60, 60), (30, 60, 30), (5, 5, 5)])
def test_the_ttl_of_negative_answers(ttl: int, minimum: int, negative: int) -> None:
    assert soa(ttl, minimum).negative_ttl_seconds == negative


def test_the_rdata_of_a_soa() -> None:
    apex = from_text("zone.test.")
    numbers = b"\0\0\0\1\0\0\0\2\0\0\0\3\0\0\0\4\0\0\0\x3c"
    mname = from_text("ns.other.test.")
    assert soa().rdata(apex) == mname + b"\4root" + apex + numbers
    assert soa(in_zone=False).rdata(apex) == mname + from_text("root.other.test.") + numbers
    assert soa().rdata(ROOT) == mname + b"\4root\0" + numbers


def test_existing_names_include_empty_non_terminals() -> None:
    zone_contents = contents("a.b.c A 192.0.2.1", "test.", {"x.y": host("x.y.test.", "192.0.2.1")})
    assert zone_contents.prefixes == {b"", b"\1c", b"\1b\1c", b"\1a\1b\1c", b"\1y", b"\1x\1y"}
    assert Contents(soa(), {}).prefixes == {b""}


def test_only_ns_below_the_apex_is_a_delegation() -> None:
    assert contents("www A 192.0.2.1", "test.").cuts == frozenset()
    assert contents("sub NS ns.other.test.", "test.").cuts == {b"\3sub"}


@pytest.mark.parametrize(
    ("text", "has"),
    [
        ("www A 192.0.2.1", False),
        ("* A 192.0.2.1", True),
        ("a.*.b A 192.0.2.1", True),
        ("*a A 192.0.2.1", False),
    ],
)
def test_wildcards(text: str, has: bool) -> None:
    assert contents(text, "test.").has_wildcards is has


def test_an_endpoint_is_written_as_in_the_configuration() -> None:
    assert str(Endpoint("127.0.0.1", 53)) == "127.0.0.1:53"
    assert str(Endpoint("::1", 53)) == "[::1]:53"


def test_a_world_answers_with_every_address() -> None:
    world = snapshot({"test.": contents("", "test.", {"a": host("a.test.", "192.0.2.1")})})
    assert world.answers[from_text("a.test."), A].variants == ((bytes([192, 0, 2, 1]),),)
    assert world.answers[from_text("a.test."), AAAA].variants == ()
