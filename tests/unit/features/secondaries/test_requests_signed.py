"""Tests that secondaries get renewed signatures, and no transfer of a zone whose key is lost."""

import ipaddress
from dataclasses import replace

import dns.message
from support.worlds.secondaries import ADDRESS, APEX, FLEET, OTHER, ask, axfr, rcode, world
from support.worlds.signing import signed

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.query import scan
from rrdns.dns.responder import respond_to
from rrdns.features.secondaries.model import Secondary, TsigKey
from rrdns.features.secondaries.requests import TransferOutcome, concerns


def test_a_secondary_sees_the_newest_signatures_of_a_domain() -> None:
    snapshot = signed(world())

    def serial(key: TsigKey | None, name: str = "customer.test", client: str = ADDRESS) -> int:
        question = dns.message.make_query(name, "SOA")
        packet = question.to_wire()
        if key is None:
            query = scan(packet)
            assert query is not None
            context = QueryContext(Transport.TCP, ipaddress.ip_address(client).packed)
            reply = respond_to(query, snapshot, context, rotation=lambda *_: 0)
            return int(dns.message.from_wire(reply).answer[0][0].serial)
        return int(ask(snapshot, question, key, client=client)[1][0].answer[0][0].serial)

    transferred = ask(snapshot, axfr("customer.test"))[1][0].answer[0][0].serial
    assert serial(FLEET) == transferred
    assert serial(None) == serial(OTHER) == serial(FLEET, client="192.0.2.9") != transferred
    assert serial(FLEET, "wild.example") == serial(None, "wild.example")


def test_a_zone_whose_key_is_gone_is_not_transferred() -> None:
    found, messages = ask(replace(world(), withheld=frozenset({APEX})), axfr())
    assert rcode(messages) == "SERVFAIL"
    assert found.report == TransferOutcome("axfr", "withheld", APEX, key=FLEET)


def test_a_secondary_without_a_key_sees_the_newest_signatures_too() -> None:
    snapshot = signed(world(Secondary(ipaddress.ip_network(ADDRESS))))
    transferred = ask(snapshot, axfr("customer.test"), None)[1][0].answer
    question = dns.message.make_query("customer.test", "SOA", want_dnssec=True)
    soa, signature = ask(snapshot, question, None)[1][0].answer
    assert soa == transferred[0]
    assert signature[0].type_covered == soa.rdtype
    assert not concerns(scan(question.to_wire()), snapshot, bytes([192, 0, 2, 9]))
