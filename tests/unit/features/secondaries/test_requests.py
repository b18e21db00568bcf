"""Tests the responses to transfer requests, by query type, client address and TSIG key."""

import ipaddress
import time
from dataclasses import replace

import dns.edns
import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
import dns.tsig
import dns.update
import pytest
from support.worlds.secondaries import (
    ADDRESS,
    APEX,
    CATALOG,
    FLEET,
    OTHER,
    ask,
    axfr,
    ixfr,
    rcode,
    world,
)
from support.worlds.tables import CONFIGURATION, snapshot_of

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.query import scan
from rrdns.features.secondaries import streams
from rrdns.features.secondaries.differences import followed
from rrdns.features.secondaries.model import NO_CHANGES, Change, Secondary, TsigKey
from rrdns.features.secondaries.requests import TransferOutcome, answer, concerns, updated
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.model.snapshot import PeerCopies, Snapshot
from rrdns.model.zones import RRset


def test_a_zone_is_transferred_with_aa() -> None:
    snapshot = world()
    found, messages = ask(snapshot, axfr())
    records = [record for message in messages for record in message.answer]
    assert records[0] == records[-1]
    assert "mx3.example.com. 60 IN A 192.0.2.31" in [record.to_text() for record in records]
    assert messages[0].flags & dns.flags.AA
    serial = snapshot.zones[APEX].contents.soa.serial
    assert found.report == TransferOutcome("axfr", "ok", APEX, serial, FLEET)


def test_an_opt_is_answered_with_an_opt() -> None:
    _, messages = ask(world(), dns.message.make_query("customer.test", "AXFR", use_edns=0))
    assert messages[0].edns == 0
    _, messages = ask(world(), axfr())
    assert messages[0].edns == -1


@pytest.mark.parametrize(
    ("secondaries", "key", "client", "expected"),
    [
        ([(ADDRESS, None)], None, ADDRESS, "ok"),
        ([(ADDRESS, None)], FLEET, ADDRESS, "ok"),
        ([(ADDRESS, None)], None, "198.51.100.55", "refused"),
        ([(ADDRESS, None)], None, "2001:db8::1", "refused"),
        ([(ADDRESS, FLEET)], None, ADDRESS, "refused"),
        ([(ADDRESS, FLEET)], OTHER, ADDRESS, "refused"),
        ([("198.51.100.0/24", FLEET)], FLEET, ADDRESS, "ok"),
        ([("203.0.113.0/24", FLEET), (ADDRESS, OTHER)], FLEET, ADDRESS, "refused"),
        ([(ADDRESS, FLEET), (ADDRESS, OTHER)], OTHER, ADDRESS, "ok"),
    ],
)
def test_any_matching_entry_suffices(
    secondaries: list[tuple[str, TsigKey | None]],
    key: TsigKey | None,
    client: str,
    expected: str,
) -> None:
    entries = [Secondary(ipaddress.ip_network(network), each) for network, each in secondaries]
    found, messages = ask(world(*entries, catalog=None), axfr(), key, client=client)
    assert found.report is not None
    assert found.report.result == expected
    assert rcode(messages) == ("NOERROR" if expected == "ok" else "REFUSED")


def test_the_catalog_needs_a_key_even_where_zones_do_not() -> None:
    snapshot = world(Secondary(ipaddress.ip_network(ADDRESS)))
    for key in (None, FLEET):
        _, messages = ask(snapshot, axfr("catalog.example.com"), key)
        assert rcode(messages) == "REFUSED"


def test_the_catalog_lists_every_zone_and_domain() -> None:
    snapshot = world()
    found, messages = ask(snapshot, axfr("catalog.example.com"))
    listed = {record[0].to_text() for record in messages[0].answer if record.rdtype == 12}
    assert listed == {
        "example.com.", "wild.example.", "customer.test.", "sub.example.com.", "wild.test.",
    }  # fmt: skip
    assert found.report == TransferOutcome("axfr", "ok", CATALOG.name, 9, FLEET)


@pytest.mark.parametrize("tcp", [True, False])
def test_the_catalogs_soa_is_for_secondaries(tcp: bool) -> None:
    question = dns.message.make_query("catalog.example.com", "SOA")
    found, messages = ask(world(), question, tcp=tcp)
    assert messages[0].answer[0][0].serial == 9
    assert found.report == TransferOutcome("soa", "ok", CATALOG.name, 9, FLEET, is_question=True)
    question = dns.message.make_query("catalog.example.com", "SOA")
    assert rcode(ask(world(), question, None, tcp=tcp)[1]) == "REFUSED"


@pytest.mark.parametrize(
    ("known", "kind", "count"), [(8, "ixfr", 5), (7, "axfr", 9), (9, "soa", 1), (10, "soa", 1)]
)
def test_the_catalog_serves_its_changes(known: int, kind: str, count: int) -> None:
    found, messages = ask(world(), ixfr(known, "catalog.example.com"))
    assert len(messages[0].answer) == count
    assert found.report == TransferOutcome(kind, "ok", CATALOG.name, 9, FLEET)


def test_a_zone_with_a_journal_serves_its_changes() -> None:
    snapshot = world()
    soa = snapshot.zones[APEX].contents.soa
    before = replace(soa, serial=soa.serial - 1)
    new = RRset(A, 60, (b"\xc0\0\2\7",))
    change = Change(before.rdata(APEX), soa.rdata(APEX), (), ((b"\3new", new),))
    snapshot = replace(snapshot, journals={APEX: followed(NO_CHANGES, change)})
    found, messages = ask(snapshot, ixfr(before.serial))
    assert found.report == TransferOutcome("ixfr", "ok", APEX, soa.serial, FLEET)
    assert [record.rdtype.name for record in messages[0].answer] == [
        "SOA",
        "SOA",
        "SOA",
        "A",
        "SOA",
    ]


def test_over_udp_an_ixfr_gets_the_soa_alone() -> None:
    found, messages = ask(world(), ixfr(1), tcp=False)
    assert [record.rdtype.name for record in messages[0].answer] == ["SOA"]
    assert found.report is not None
    assert found.report.kind == "soa"
    # The client received only the SOA, so it still has to transfer the zone.
    assert found.report.is_question


def test_an_axfr_needs_tcp() -> None:
    found, messages = ask(world(), axfr(), tcp=False)
    assert rcode(messages) == "REFUSED"
    assert found.report == TransferOutcome("axfr", "udp", APEX, key=FLEET)


@pytest.mark.parametrize(
    "message",
    [
        dns.message.make_query("example.com", "IXFR"),
        ixfr(1, rrtype="NS"),
    ],
    ids=["no SOA", "another type"],
)
def test_an_ixfr_without_a_serial_is_malformed(message: dns.message.Message) -> None:
    found, messages = ask(world(), message)
    assert rcode(messages) == "FORMERR"
    assert found.report == TransferOutcome("ixfr", "formerr", APEX, key=FLEET)


def test_an_ixfr_of_another_zones_serial_is_malformed() -> None:
    message = ixfr(1)
    message.authority = ixfr(1, "other.test").authority
    assert rcode(ask(world(), message)[1]) == "FORMERR"
    message = ixfr(1)
    message.answer = ixfr(1).authority
    assert rcode(ask(world(), message)[1]) == "FORMERR"


@pytest.mark.parametrize("name", ["www.example.com", "elsewhere.test"])
def test_secondaries_learn_that_a_zone_is_not_ours(name: str) -> None:
    found, messages = ask(world(), axfr(name))
    assert rcode(messages) == "NOTAUTH"
    assert found.report == TransferOutcome("axfr", "notauth", from_text(name), key=FLEET)


def test_a_client_at_its_transfer_limit_gets_no_long_transfer(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _, messages = ask(world(), axfr(), busy=True)
    assert rcode(messages) == "NOERROR"
    assert len(messages[0].answer) > 2
    monkeypatch.setattr(streams, "MESSAGE_BYTES", 200)
    found, messages = ask(world(), axfr(), busy=True)
    assert rcode(messages) == "SERVFAIL"
    assert found.report == TransferOutcome("axfr", "busy", APEX, key=FLEET)


def test_ordinary_queries_are_signed_where_they_were() -> None:
    question = dns.message.make_query("mx1.example.com", "A")
    found, messages = ask(world(), question, client="192.0.2.99")
    assert len(messages[0].answer) == 3
    assert found.report is None
    assert found.chain is not None


@pytest.mark.parametrize("excess_bytes", [0, 1])
def test_a_signed_reply_fits_with_its_signature_or_is_truncated(excess_bytes: int) -> None:
    def reply(text_bytes: int, *, tcp: bool) -> dns.message.Message:
        snapshot = snapshot_of(CONFIGURATION.replace("deep", "x" * text_bytes))
        question = dns.message.make_query("a.b.c.example.com", "TXT")
        [message] = ask(replace(snapshot, transfers=world().transfers), question, tcp=tcp)[1]
        assert message.had_tsig
        return message

    # The limit is 512 bytes without EDNS, so both replies would fit without their signature.
    fitting_bytes = 300 + 512 - len(reply(300, tcp=True).wire)
    message = reply(fitting_bytes + excess_bytes, tcp=False)
    assert len(message.wire) <= 512
    assert bool(message.flags & dns.flags.TC) == bool(excess_bytes)


def test_the_key_for_certificates_may_update_and_gets_a_signed_answer() -> None:
    snapshot = world()
    assert snapshot.transfers is not None
    keys = {**snapshot.transfers.keys, OTHER.name: OTHER}
    snapshot = replace(snapshot, transfers=replace(snapshot.transfers, keys=keys, acme=OTHER))
    update = dns.update.UpdateMessage("example.com")
    update.add("_acme-challenge.mx1", 60, "TXT", "one")
    found, messages = ask(snapshot, update, OTHER)
    assert (found.update is not None, messages) == (True, [])
    assert found.update is not None
    assert [change.rdata for change in found.update.changes] == [b"\x03one"]
    # Encoding the update again signs it again, possibly in a later second.
    mac = update.mac
    query = scan(update.to_wire())
    assert query is not None
    assert found.chain is not None
    context = QueryContext(Transport.UDP, ipaddress.ip_address(ADDRESS).packed)
    said = updated(query, snapshot, context, found.chain, 0, int(time.time()))
    reply = dns.message.from_wire(said, keyring=update.keyring, request_mac=mac)
    assert (reply.rcode(), reply.had_tsig) == (dns.rcode.NOERROR, True)
    found, messages = ask(snapshot, dns.update.UpdateMessage("example.com"), FLEET)
    assert (found.update, rcode(messages)) == (None, "REFUSED")
    assert found.rejected_key == (FLEET.name, "otherkey")


def test_an_update_with_a_wrong_secret_is_reported() -> None:
    update = dns.update.UpdateMessage("example.com")
    update.use_tsig(dns.tsig.Key("fleet", b"wrong" * 8, "hmac-sha256"))
    packet = update.to_wire()
    context = QueryContext(Transport.TCP, ipaddress.ip_address(ADDRESS).packed)
    found = answer(packet, scan(packet), world(), context, int(time.time()), rotation=lambda *_: 0)
    assert found.rejected_key == (FLEET.name, "badsig")


def test_updates_are_refused_with_a_signature() -> None:
    update = dns.update.UpdateMessage("example.com")
    _, messages = ask(world(), update)
    assert rcode(messages) == "REFUSED"


@pytest.mark.parametrize("rrtype", ["AXFR", "SOA", "A"])
def test_a_wrong_signature_is_notauth(rrtype: str) -> None:
    wrong = TsigKey(FLEET.name, FLEET.algorithm, b"wrong" * 8)
    message = dns.message.make_query("example.com", rrtype, use_edns=False)
    message.use_tsig(dns.tsig.Key("fleet", wrong.secret, "hmac-sha256"))
    packet = message.to_wire()
    query = scan(packet)
    assert query is not None
    context = QueryContext(Transport.TCP, ipaddress.ip_address(ADDRESS).packed)
    found = answer(packet, query, world(), context, int(time.time()), rotation=lambda *_: 0)
    (reply,) = found.messages
    assert reply[3] & 15 == dns.rcode.NOTAUTH
    assert found.chain is None
    # A failed SOA query is reported too, because the secondary then never tries the transfer.
    told = None if rrtype == "A" else TransferOutcome(rrtype.lower(), "badsig", APEX)
    assert found.report == told


def test_a_malformed_signature_is_formerr() -> None:
    message = axfr()
    message.use_tsig(dns.tsig.Key("fleet", FLEET.secret, "hmac-sha256"))
    packet = message.to_wire()
    query = scan(packet[:-1] + b"\1")
    assert query is not None
    context = QueryContext(Transport.TCP, ipaddress.ip_address(ADDRESS).packed)
    found = answer(packet[:-1] + b"\1", query, world(), context, 0, rotation=lambda *_: 0)
    (reply,) = found.messages
    assert reply[3] & 15 == dns.rcode.FORMERR
    assert found.report == TransferOutcome("axfr", "formerr", APEX)


def test_unrelated_requests_are_not_handled() -> None:
    def asks(message: dns.message.Message, snapshot: Snapshot) -> bool:
        query = scan(message.to_wire())
        assert query is not None
        return concerns(query, snapshot)

    assert not asks(axfr(), snapshot_of(CONFIGURATION))
    assert asks(axfr(), world())
    assert not asks(dns.message.make_query("example.com", "SOA"), world())
    assert not asks(dns.message.make_query("catalog.example.com", "SOA"), world(catalog=None))
    assert not asks(dns.message.make_query("example.com", "AXFR", "CH"), world())
    assert not asks(dns.update.UpdateMessage("example.com"), world())
    broken = scan(axfr().to_wire() + b"x")
    assert broken is not None
    assert not concerns(broken, world())


@pytest.mark.parametrize("left", [None, 600])
@pytest.mark.parametrize("query", [axfr(), ixfr(1), dns.message.make_query("example.com", "SOA")])
def test_a_secondary_hears_how_long_it_may_answer(
    query: dns.message.Message, left: int | None
) -> None:
    query = dns.message.from_wire(query.to_wire())
    query.use_edns(options=[dns.edns.GenericOption(9, b"")])
    _, (reply, *_) = ask(replace(world(), left_seconds=lambda _: left), query)
    (option,) = reply.options
    seconds = 14 * 86400 if left is None else left
    assert (option.otype, option.to_wire()) == (9, seconds.to_bytes(4, "big"))
    assert reply.answer[0].rdtype == dns.rdatatype.SOA


def test_a_zone_that_is_held_back_is_not_transferred() -> None:
    snapshot = replace(world(), peer_copies=PeerCopies(lambda _, zone, _client: zone == APEX))
    for request in (axfr(), ixfr(1)):
        found, messages = ask(snapshot, request)
        assert (rcode(messages), found.report.result) == ("SERVFAIL", "outdated")
    assert rcode(ask(snapshot, axfr("customer.test"))[1]) == "NOERROR"
