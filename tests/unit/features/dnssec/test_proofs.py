"""Tests special cases of signed answers; a property test checks that all answers validate."""

from dataclasses import replace

import dns.message
import pytest
from support.wire.validating import question
from support.worlds.signing import signed
from support.worlds.snapshots import contents, snapshot

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.names import from_text
from rrdns.model.rrtypes import type_number
from rrdns.model.snapshot import Snapshot

ZONE = """
www A 192.0.2.1
*.wild CNAME x.child
sub NS www
sub NS ns.sub
sub NS any.open
*.open A 192.0.2.3
ns.sub A 192.0.2.2
"""


@pytest.fixture(scope="module")
def world() -> Snapshot:
    zones = {
        "test.": contents(ZONE, "test."),
        "child.test.": contents("x A 192.0.2.9", "child.test."),
    }
    return signed(snapshot(zones))


def ask(world: Snapshot, name: str, rrtype: str = "A") -> dns.message.Message:
    asked = question(from_text(name), type_number(rrtype))
    reply = respond(asked, world, QueryContext(Transport.TCP), rotation=lambda _host, _rrtype: 0)
    assert reply is not None
    return dns.message.from_wire(reply)


def test_a_zone_whose_key_is_missing_is_not_answered(world: Snapshot) -> None:
    held = replace(world, signed={}, withheld=frozenset({from_text("child.test.")}))
    for name in ("child.test.", "x.child.test.", "no.child.test."):
        reply = ask(held, name)
        assert (reply.rcode(), reply.flags & dns.flags.AA, reply.answer) == (2, 0, [])
    assert ask(held, "www.test.").rcode() == 0
    reply = ask(held, "any.wild.test.")
    assert (reply.rcode(), reply.authority) == (0, [])
    assert list(map(str, reply.answer)) == ["any.wild.test. 300 IN CNAME x.child.test."]


def test_in_a_referral_addresses_are_signed_but_for_glue(world: Snapshot) -> None:
    found = {str(each.name) for each in ask(world, "x.sub.test.").additional if each.rdtype == 46}
    assert found == {"www.test.", "any.open.test."}


def test_a_chain_ends_where_one_name_would_have_two_proofs() -> None:
    zones = {
        "test.": contents("* CNAME no.child", "test."),
        "child.test.": contents("", "child.test."),
    }
    world = signed(snapshot(zones))
    # The CNAME chain ends early: the answer would need both the parent's and the child's NSEC
    # record at the child's apex.
    assert ask(world, "after.test.").rcode() == 3
    reply = ask(world, "down.test.")
    assert (reply.rcode(), [int(each.rdtype) for each in reply.answer]) == (0, [5, 46])


def test_generated_dnssec_records_can_be_queried(world: Snapshot) -> None:
    (link,) = ask(world, "www.test.", "NSEC").answer[:1]
    assert link.rdtype == 47
    signatures = ask(world, "www.test.", "RRSIG").answer
    assert [each.rdtype for each in signatures] == [46]
    # An empty non-terminal has no NSEC record.
    assert ask(world, "wild.test.", "NSEC").answer == []


def test_a_delegation_with_a_ds_record_shows_it() -> None:
    ds = f"sub NS ns.elsewhere.example.\nsub DS 1 13 2 {'ab' * 32}"
    world = signed(snapshot({"test.": contents(ds, "test.")}))
    assert 43 in {each.rdtype for each in ask(world, "x.sub.test.").authority}
