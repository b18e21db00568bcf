"""Collecting one domain's public DNS data through a fake resolver on loopback."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest
from support.servers.fake_resolver import FakeResolver, fake_resolver

from rrdns.dns.client.replies import ParsedReply, Record
from rrdns.dns.client.resolver import DnsClient
from rrdns.features.audit.expected import Exchange, Expected
from rrdns.features.audit.findings import judge
from rrdns.features.audit.observed import Observed, Outcome
from rrdns.features.audit.queries import DomainInspector, parent_of
from rrdns.model.names import ROOT, Name, from_text
from rrdns.model.rrtypes import DNSKEY, MX, NOERROR, REFUSED, SERVFAIL, SOA

MX1 = from_text("mx1.example.com.")
EXPECTED = Expected((Exchange(10, MX1),), frozenset({MX1}))
DOMAIN = from_text("shop.test.")


@asynccontextmanager
async def _looker(resolver: FakeResolver) -> AsyncIterator[DomainInspector]:
    inspector = DomainInspector(DnsClient(resolver.endpoint, 10_000))
    try:
        yield inspector
    finally:
        await inspector.close()


async def _look(*records: str) -> Observed:
    with fake_resolver(*records) as resolver:
        async with _looker(resolver) as inspector:
            return await inspector.inspect(DOMAIN, EXPECTED)


async def test_mx_records_and_their_ttl() -> None:
    seen = await _look("shop.test. 300 MX 10 mx1.example.com.")
    assert (seen.outcome, seen.mx, seen.mx_ttl_seconds) == (Outcome.FOUND, EXPECTED.mx, 300)
    assert (seen.aliases, seen.spf, seen.sts) == ({}, None, None)


async def test_a_long_ttl_is_verified_at_the_domains_own_server(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    mx = Record(DOMAIN, MX, 172_800, b"\0\x0a" + MX1)
    asked = []

    async def answer(_: DnsClient, address: str, name: Name, rrtype: int) -> ParsedReply:
        asked.append((address, name, rrtype))
        return ParsedReply(NOERROR, [mx], [])

    monkeypatch.setattr(DnsClient, "query_server", answer)
    records = ("shop.test. 60 NS ns.shop.test.", "ns.shop.test. 60 A 127.0.0.9")
    # The real TTL is two days. The resolver capped it at one day and has counted it down since.
    seen = await _look("shop.test. 70000 MX 10 mx1.example.com.", *records)
    assert seen.mx_ttl_seconds == 172_800
    assert asked == [("127.0.0.9", DOMAIN, MX)]
    seen = await _look("shop.test. 14400 MX 10 mx1.example.com.", *records)
    assert seen.mx_ttl_seconds == 14_400


async def test_a_domain_without_mx_and_one_that_is_gone() -> None:
    seen = await _look()
    assert (seen.outcome, seen.has_address) == (Outcome.NO_DATA, False)
    assert (await _look("shop.test. 300 A 192.0.2.80")).has_address
    with fake_resolver() as resolver:
        resolver.missing.add("shop.test.")
        async with _looker(resolver) as inspector:
            assert (await inspector.inspect(DOMAIN, EXPECTED)).outcome is Outcome.NO_NAME
        resolver.missing.clear()
        resolver.failing.add("shop.test.")
        async with _looker(resolver) as inspector:
            assert (await inspector.inspect(DOMAIN, EXPECTED)).failure == "SERVFAIL"


async def test_an_exchange_that_is_an_alias_is_reported_with_its_end() -> None:
    seen = await _look(
        "shop.test. 300 MX 10 a.shop.test.", "a.shop.test. 300 CNAME mx1.example.com."
    )
    assert seen.aliases == {from_text("a.shop.test."): MX1}


async def test_an_exchange_with_an_address_of_ours_leads_to_us():
    records = "shop.test. 9 MX 5 a.shop.test.", "a.shop.test. 9 A 192.0.2.9"
    with fake_resolver(*records) as resolver:
        async with _looker(resolver) as inspector:
            ours = replace(EXPECTED, addresses={bytes([192, 0, 2, 9]): MX1})
            assert (await inspector.inspect(DOMAIN, ours)).aliases == {
                from_text("a.shop.test."): MX1
            }
            assert (await inspector.inspect(DOMAIN, EXPECTED)).aliases == {}
        resolver.missing.add("a.shop.test.")
        async with _looker(resolver) as inspector:
            assert (await inspector.inspect(DOMAIN, ours)).aliases == {
                from_text("a.shop.test."): ROOT
            }


def test_parents() -> None:
    assert parent_of(DOMAIN) == from_text("test.")
    assert parent_of(from_text("test.")) == parent_of(ROOT) == ROOT


@pytest.mark.parametrize(
    ("has_soa", "unresolved"), [(True, {MX1: "no address record"}), (False, {})]
)
async def test_an_mx_name_has_no_address_only_if_its_zone_says_so(monkeypatch, has_soa, unresolved):
    async def answer(_, name, rrtype, **__):
        if (name, rrtype) == (DOMAIN, MX):
            return ParsedReply(NOERROR, [Record(DOMAIN, MX, 300, b"\0\x0a" + MX1)], [])
        return ParsedReply(NOERROR, [], [Record(ROOT, SOA, 60, bytes(22))] * has_soa)

    monkeypatch.setattr(DnsClient, "query", answer)
    assert (await _look()).unresolved == unresolved


@pytest.mark.parametrize(
    ("reply", "delegation"),
    [
        (ParsedReply(REFUSED, [], []), {from_text("ns1.example.com.")}),
        (ParsedReply(NOERROR, [], []), {from_text("ns1.example.com.")}),
        (ParsedReply(NOERROR, [], [], authoritative=True), set()),
    ],
)
async def test_only_an_authoritative_parent_can_deny_a_delegation(monkeypatch, reply, delegation):
    async def answer(*_):
        return reply

    monkeypatch.setattr(DnsClient, "query_server", answer)
    parent = ("test. 60 NS ns.test.", "ns.test. 60 A 127.0.0.9")
    seen = await _look(*parent, "shop.test. 60 NS ns1.example.com.")
    assert seen.delegation == delegation


NS1, NS2 = from_text("ns1.example.com."), from_text("ns2.example.com.")
DELEGATED = replace(EXPECTED, nameservers=frozenset({NS1, NS2}))


async def _advice(inspector):
    findings = judge(DOMAIN, DELEGATED, await inspector.inspect(DOMAIN, DELEGATED))
    return next(each.text for each in findings if each.code == "ns-missing")


@pytest.mark.parametrize("failing", [set(), {"shop.test."}])
async def test_a_name_server_is_advised_only_once_it_resolves(monkeypatch, failing):
    delegation = AsyncMock(return_value=(frozenset({NS1}), ()))
    monkeypatch.setattr(DomainInspector, "_delegation", delegation)
    with fake_resolver("ns2.example.com. 60 A 192.0.2.54") as resolver:
        resolver.failing = {"ns2.example.com.", *failing}
        async with _looker(resolver) as inspector:
            assert "we find no address for ns2.example.com." in await _advice(inspector)
            resolver.failing = failing
            inspector._started_at -= 20
            assert "Add at the registry: ns2.example.com." in await _advice(inspector)


async def test_our_name_servers_are_not_looked_up_for_a_domain_that_is_hosted_elsewhere():
    with fake_resolver("shop.test. 60 NS ns.provider.test.") as resolver:
        async with _looker(resolver) as inspector:
            await inspector.inspect(DOMAIN, DELEGATED)
    assert not resolver.asked.keys() & {"ns1.example.com.", "ns2.example.com."}


@pytest.mark.parametrize(
    ("has_ds", "reply", "codes"),
    [
        (True, ParsedReply(SERVFAIL, [], []), ["unanswered"]),
        (True, ParsedReply(REFUSED, [], []), ["unanswered"]),
        (True, None, ["unanswered"]),
        (True, ParsedReply(NOERROR, [], []), ["ds-foreign"]),
        (False, ParsedReply(SERVFAIL, [], []), []),
    ],
)
async def test_a_failed_key_lookup_differs_from_no_keys(monkeypatch, has_ds, reply, codes):
    query = DnsClient.query

    async def answer(client, name, rrtype, **options):
        return reply if rrtype == DNSKEY else await query(client, name, rrtype, **options)

    monkeypatch.setattr(DnsClient, "query", answer)
    records = ["shop.test. 60 MX 10 mx1.example.com.", "shop.test. 60 NS ns1.example.com."]
    if has_ds:
        records.append(f"shop.test. 60 DS 12345 13 2 {'ab' * 32}")
    expected = replace(EXPECTED, nameservers=frozenset({NS1}))
    with fake_resolver(*records) as resolver:
        async with _looker(resolver) as inspector:
            findings = judge(DOMAIN, expected, await inspector.inspect(DOMAIN, expected))
    assert [each.code for each in findings] == codes
