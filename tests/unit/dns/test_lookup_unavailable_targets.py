"""An alias into another zone that cannot answer is returned alone, by every executor."""

from dataclasses import replace
from itertools import product

import dns.flags
import dns.message
import dns.name
import pytest
from support.wire.validating import Trust, check_reply, question
from support.worlds.signing import NOW, signed
from support.worlds.snapshots import contents, snapshot

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.names import from_text
from rrdns.model.rrtypes import ANY, CNAME, DNAME, DNSKEY, MX, NOERROR, SERVFAIL, TXT, A
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import HostedZoneInfo, Zone
from rrdns.table.compiler import compile_table

SHOP = """\
www CNAME www.expired.test.
twice CNAME www
*.wild CNAME www.expired.test.
old DNAME expired.test.
keyless CNAME www.keyless.test.
listed CNAME www.listed.test.
known CNAME expired.test.
inner CNAME inner.expired.test.
"""
EXPIRED = "@ MX 10 mx.filter.test.\ninner CNAME www\nout CNAME www.keyless.test."
# Each alias with the types of its answer.
ALIASES = {
    "www.shop.test.": [CNAME],
    "twice.shop.test.": [CNAME, CNAME],
    "x.wild.shop.test.": [CNAME],
    "www.old.shop.test.": [DNAME, CNAME],
    "keyless.shop.test.": [CNAME],
    "listed.shop.test.": [CNAME],
    "out.expired.test.": [CNAME],
}
FAILING = ("www.expired.test.", "www.keyless.test.", "inner.expired.test.", "inner.shop.test.")


def _world(kind: str) -> Snapshot:
    world = snapshot(
        {
            "shop.test.": contents(SHOP, "shop.test."),
            "expired.test.": replace(contents(EXPIRED, "expired.test."), is_partial=True),
            "keyless.test.": contents("www A 192.0.2.1", "keyless.test."),
        },
        {"mail": contents("", "any.")},
        {"listed.test.": "mail"},
    )
    withheld = frozenset({from_text("keyless.test."), "mail"})
    if kind == "signed":
        world = signed(world, unsigned=withheld)
    if kind == "packed":
        info = HostedZoneInfo("mail", "zone", {})
        hosted = {apex: Zone(apex, zone.contents, info) for apex, zone in world.zones.items()}
        world = replace(world, zones=ZoneMap({}).changed(hosted, keep_unpacked=withheld))
    return replace(world, withheld=withheld)


@pytest.fixture(scope="module", params=["plain", "signed", "packed"])
def world(request) -> Snapshot:
    return _world(request.param)


def _reply(world: Snapshot, packet: bytes) -> bytes:
    return respond(packet, world, QueryContext(Transport.TCP), rotation=lambda *_: 0)


def _ask(world: Snapshot, name: str, rrtype: int = A) -> dns.message.Message:
    return dns.message.from_wire(_reply(world, question(from_text(name), rrtype)))


def _types(section) -> list[int]:
    return [each.rdtype for each in section if each.rdtype.name not in ("RRSIG", "NSEC")]


@pytest.mark.parametrize(("name", "types"), ALIASES.items())
def test_the_chain_ends_before_the_unavailable_zone(world, name, types) -> None:
    reply = _ask(world, name)
    assert (reply.rcode(), _types(reply.answer), _types(reply.authority)) == (NOERROR, types, [])
    assert reply.flags & dns.flags.AA


@pytest.mark.parametrize("name", FAILING)
def test_a_target_and_an_alias_in_its_zone_get_servfail(world, name) -> None:
    reply = _ask(world, name)
    assert (reply.rcode(), reply.answer, reply.authority) == (SERVFAIL, [], [])


def test_the_chain_goes_on_to_a_record_that_an_expired_zone_still_has(world) -> None:
    assert _types(_ask(world, "known.shop.test.", MX).answer) == [CNAME, MX]


@pytest.mark.parametrize("name", ALIASES)
def test_the_alias_of_a_signed_zone_validates(name) -> None:
    world = _world("signed")
    apexes = ("shop.test.", "expired.test.")
    keys = {dns.name.from_text(apex): _ask(world, apex, DNSKEY).answer[0] for apex in apexes}
    check_reply(_reply(world, question(from_text(name), A)), Trust(keys, NOW))


def test_an_executor_agrees_or_leaves_the_query_to_the_responder(world, make_executor) -> None:
    executor, hits = make_executor(compile_table(world, 1)), 0
    for name, rrtype in product((*ALIASES, *FAILING), (A, TXT, CNAME, ANY)):
        with_do = question(from_text(name), rrtype)
        for packet in (with_do, with_do[:-4] + bytes(4)):
            reply = executor.execute(packet, 2)
            assert reply in (None, _reply(world, packet))
            hits += reply is not None
    # The Python executor leaves all packed zones to the responder.
    assert hits or isinstance(world.zones, ZoneMap)
