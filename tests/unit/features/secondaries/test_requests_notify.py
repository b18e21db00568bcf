"""Tests that NOTIFY is accepted only from a zone's primaries, signed or unsigned."""

import ipaddress
import time
from dataclasses import replace

import dns.message
import dns.opcode
import pytest
from support.worlds.secondaries import ADDRESS, APEX, FLEET, ask, axfr, rcode, world

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.query import scan
from rrdns.dns.tsig import Chain
from rrdns.features.primaries.model import Primary, PrimarySource
from rrdns.features.secondaries.model import TsigKey
from rrdns.features.secondaries.requests import answer
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import HostedZoneInfo

CATALOG = from_text("catalog.panel.test")
STRANGER = TsigKey(from_text("stranger"), "hmac-sha256", b"0123456789abcdef")


def _world() -> Snapshot:
    """Return a snapshot in which example.com and a catalog zone come from a primary."""
    snapshot = world(catalog=None)
    zone = replace(snapshot.zones[APEX], hosted=HostedZoneInfo("default", "panel", {}))
    feeds = (
        PrimarySource("panel", "default", (Primary(ADDRESS, 53, FLEET),), (), (APEX,)),
        PrimarySource("catalog", "default", (Primary("192.0.2.99"),), (), catalog=CATALOG),
    )
    return replace(snapshot, zones={**snapshot.zones, APEX: zone}, feeds=feeds)


def _notify(zone: str, rrtype: str = "SOA") -> dns.message.Message:
    made = dns.message.make_query(zone, rrtype)
    made.set_opcode(dns.opcode.NOTIFY)
    return made


@pytest.mark.parametrize(
    ("zone", "client", "key", "expected", "why"),
    [
        ("example.com", ADDRESS, None, "NOERROR", None),
        ("example.com", ADDRESS, FLEET, "NOERROR", None),
        ("catalog.panel.test", "192.0.2.99", None, "NOERROR", None),
        ("catalog.panel.test", ADDRESS, None, "NOTAUTH", "primaries are 192.0.2.99:"),
        ("example.com", "192.0.2.99", None, "NOTAUTH", "add the sender's address"),
        ("nowhere.test", ADDRESS, None, "NOTAUTH", "this zone is not transferred"),
        ("example.com", "192.0.2.98", None, "REFUSED", "add the sender's address"),
        # The TSIG key identifies the primary even if it sends from another address.
        ("example.com", "2001:db8::1", FLEET, "NOERROR", None),
    ],
)
def test_only_a_zone_s_own_primaries_are_heard(
    zone: str, client: str, key: TsigKey | None, expected: str, why: str | None
) -> None:
    found, messages = ask(_world(), _notify(zone), key, client=client)
    assert rcode(messages) == expected
    assert found.notified == from_text(zone)
    assert (found.ignored is None) if why is None else why in (found.ignored or "")


def test_a_key_that_is_not_known_here_is_the_reason() -> None:
    packet = Chain(STRANGER).sign(_notify("example.com").to_wire(), int(time.time()))
    query = scan(packet)
    assert query is not None
    context = QueryContext(Transport.UDP, ipaddress.ip_address(ADDRESS).packed)
    found = answer(packet, query, _world(), context, int(time.time()), rotation=lambda *_: 0)
    assert (found.notified, found.ignored) == (APEX, "its key does not match: badkey")


def test_another_type_is_not_heard() -> None:
    assert ask(_world(), _notify("example.com", "A"), client=ADDRESS)[0].notified is None


def test_without_transfers_to_secondaries_primaries_are_heard_too() -> None:
    found, messages = ask(
        replace(_world(), transfers=None), _notify("example.com"), None, client=ADDRESS
    )
    assert (found.notified, rcode(messages)) == (APEX, "NOERROR")


def test_an_expired_zone_is_not_given_to_secondaries() -> None:
    snapshot = _world()
    zone = snapshot.zones[APEX]
    partial = replace(zone, contents=replace(zone.contents, is_partial=True))
    snapshot = replace(snapshot, zones={**snapshot.zones, APEX: partial})
    found, messages = ask(snapshot, axfr())
    assert found.report is not None
    assert (found.report.result, rcode(messages)) == ("expired", "SERVFAIL")
