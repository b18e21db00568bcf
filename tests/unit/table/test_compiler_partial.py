"""A partially loaded zone answers from the records that it has, and returns SERVFAIL otherwise."""

from dataclasses import replace
from itertools import product

import pytest
from support.stages.executors import BUILT
from support.wire.validating import question
from support.worlds.signing import signed
from support.worlds.snapshots import contents, snapshot

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.names import from_text
from rrdns.model.rrtypes import ANY, DNSKEY, DS, MX, NS, RRSIG, SERVFAIL, SOA, TXT, A
from rrdns.model.snapshot import Snapshot
from rrdns.table.compiler import compile_table

KNOWN = """\
@ MX 10 mx.filter.test.
_dmarc.deep TXT policy
* TXT wild
www CNAME other.test.
sub NS ns.sub
ns.sub A 192.0.2.53
old DNAME other.test.
"""


def _world(*, dnssec: bool) -> Snapshot:
    whole = contents(KNOWN, "shop.test.")
    without_ns = {owner: dict(types) for owner, types in whole.rrsets.items()}
    del without_ns[b""][NS]
    world = snapshot({"shop.test.": whole, "other.test.": contents("", "other.test.")})
    apex = from_text("shop.test.")
    partial = replace(whole, rrsets=without_ns, is_partial=True)
    zone = replace(world.zones[apex], contents=partial)
    world = replace(world, zones={**world.zones, apex: zone})
    return signed(world) if dnssec else world


def _rcode(world: Snapshot, name: str, rrtype: int) -> int:
    reply = respond(
        question(from_text(name), rrtype), world, QueryContext(Transport.TCP), rotation=lambda *_: 0
    )
    assert reply is not None
    return reply[3] & 15


@pytest.mark.parametrize("dnssec", [False, True])
def test_the_rest_is_servfail(dnssec: bool) -> None:
    world = _world(dnssec=dnssec)
    for name, rrtype in (
        ("shop.test.", MX),
        ("shop.test.", ANY),
        ("_dmarc.deep.shop.test.", TXT),
        ("www.shop.test.", A),
    ):
        assert _rcode(world, name, rrtype) == 0
    for name, rrtype in (
        ("shop.test.", A),
        ("shop.test.", SOA),
        ("shop.test.", NS),
        ("mail.shop.test.", A),
        ("deep.shop.test.", A),
        ("any.shop.test.", TXT),
        ("_dmarc.deep.shop.test.", MX),
        ("_dmarc.deep.shop.test.", ANY),
    ):
        assert _rcode(world, name, rrtype) == SERVFAIL
    assert (_rcode(world, "shop.test.", DNSKEY) == 0) is dnssec
    # Delegations and DNAMEs still work in a partial zone. If it is signed they get SERVFAIL,
    # because NSEC records would deny names that may exist.
    for name in ("sub.shop.test.", "x.sub.shop.test.", "www.old.shop.test."):
        assert _rcode(world, name, A) == (SERVFAIL if dnssec else 0 if "sub" in name else 3)


@pytest.mark.parametrize("dnssec", [False, True])
def test_an_executor_answers_known_names_and_misses_the_rest(dnssec: bool) -> None:
    world = _world(dnssec=dnssec)
    table = compile_table(world, 1)
    names = ("", "deep.", "_dmarc.deep.", "www.", "any.", "x.www.", "any.deep.")
    names += ("sub.", "x.sub.", "ns.sub.", "old.", "x.old.")
    for make in BUILT:
        executor = make(table)
        hits = 0
        for name, rrtype in product(names, (MX, A, TXT, SOA, NS, ANY, DS, RRSIG)):
            packet = question(from_text(f"{name}shop.test."), rrtype)
            for asked in (packet, packet[:10] + bytes(2) + packet[12:-11]):
                reply = executor.execute(asked, 2)
                if reply is not None:
                    hits += 1
                    assert reply == respond(
                        asked, world, QueryContext(Transport.TCP), rotation=lambda *_: 0
                    )
        assert hits >= 2
