from types import SimpleNamespace
from unittest.mock import AsyncMock

import dns.flags
import dns.message
import dns.rrset
import pytest
from support.servers.fake_resolver import FakeResolver, fake_resolver

from rrdns.dns.client.replies import ParsedReply, Record
from rrdns.features.delegation import queries
from rrdns.features.delegation.expected import Expected, ExpectedMx, ExpectedZone
from rrdns.features.delegation.observed import Parent, Referral, Resolution
from rrdns.features.delegation.report import Finding, PassedCheck, SkippedCheck
from rrdns.model.names import from_text
from rrdns.model.rrtypes import DNSKEY, NOERROR

EXPECTED = Expected((), (ExpectedMx(from_text("mx1.test.")),))


@pytest.mark.parametrize(
    ("failing", "kind"), [({"mx1.test."}, Finding), ({"mx1.test.", "random.test."}, SkippedCheck)]
)
async def test_servfail_counts_only_if_the_resolver_reaches_other_names(monkeypatch, failing, kind):
    monkeypatch.setattr(queries.secrets, "token_hex", lambda _: "random")
    with fake_resolver() as resolver:
        resolver.failing = failing
        (result,) = await queries.check_dns(EXPECTED, (resolver.endpoint,))
    assert type(result) is kind


@pytest.mark.parametrize("left_over", [None, "A 192.0.2.11", "AAAA 2001:db8::11"])
async def test_the_parent_must_refer_address_queries_too(monkeypatch, left_over):
    def refer_or_answer(_, query, name):
        reply = dns.message.make_response(query)
        rrtype, _, address = (left_over or "").partition(" ")
        if query.question[0].rdtype.name == rrtype:
            reply.flags |= dns.flags.AA
            reply.answer.append(dns.rrset.from_text(name, 60, "IN", rrtype, address))
        else:
            reply.authority.append(dns.rrset.from_text(name, 60, "IN", "NS", "ns.test."))
        return reply

    host, nameservers = from_text("mx1.test."), {from_text("ns.test."): frozenset()}
    zones = SimpleNamespace(
        dns_client=None,
        zone_of=AsyncMock(return_value=Referral(from_text("test."))),
        addresses_of=AsyncMock(return_value=["127.0.0.1"]),
    )
    monkeypatch.setattr(FakeResolver, "_reply", refer_or_answer)
    with fake_resolver() as server:
        monkeypatch.setattr(queries, "PORT", server.endpoint.port)
        parent = await queries._Observer(zones)._parent(ExpectedZone(host, nameservers, (host,)))
    assert parent.own_answers == (("127.0.0.1",) if left_over else ())


@pytest.mark.parametrize(
    ("at_peer", "kind"),
    [((60, {"192.0.2.32"}), PassedCheck), ((60, {"192.0.2.31"}), Finding), (None, Finding)],
)
async def test_a_node_that_only_a_peer_has_is_no_fault(monkeypatch, at_peer, kind):
    mx = EXPECTED.mx[0]._replace(addresses=frozenset({"192.0.2.31"}), peers=("a peer",))
    resolved = AsyncMock(return_value=Resolution(frozenset({"192.0.2.32"})))
    monkeypatch.setattr(queries._Observer, "_resolve", resolved)
    monkeypatch.setattr(queries, "listed", AsyncMock(return_value=at_peer))
    (result,) = await queries._Observer(SimpleNamespace(dns_client=None)).check_mx(mx)
    assert type(result) is kind


@pytest.mark.parametrize(
    ("ds", "keys"),
    [({}, None), ({"ds": (b"ds",)}, (b"key",)), ({"cached_ds": (b"ds",)}, (b"key",))],
)
async def test_keys_are_fetched_for_a_published_or_cached_ds_record(monkeypatch, ds, keys):
    async def answer(_, name, rrtype, **__):
        record = Record(name, rrtype, 60, b"key" if rrtype == DNSKEY else b"soa")
        return ParsedReply(NOERROR, [record], [], authoritative=True)

    monkeypatch.setattr(queries, "query_server", answer)
    zone = ExpectedZone(from_text("mail.test."), {})
    server = await queries._query_server(zone, from_text("ns.test."), "127.0.0.1", Parent((), **ds))
    assert server.dnskeys == keys


async def without_address(resolver, *names):
    keys = {from_text(name): [name] for name in names}
    return [each.subject for each in await queries.check_nameservers(keys, (resolver.endpoint,))]


async def test_only_a_negative_answer_faults_a_name_server(monkeypatch):
    with fake_resolver("ipv4. 60 A 192.0.2.53", "ipv6. 60 AAAA 2001:db8::53") as resolver:
        resolver.missing, resolver.failing, resolver.silent = {"gone."}, {"failing."}, {"silent."}
        resolver.shorten_silence(monkeypatch)
        names = "ipv4.", "ipv6.", "gone.", "empty.", "failing.", "silent."
        assert await without_address(resolver, *names) == ["gone.", "empty."]
        resolver.refusing = {"."}
        assert await without_address(resolver, *names) == []


async def test_many_failed_lookups_do_not_hide_a_wrong_name_server(monkeypatch):
    monkeypatch.setattr("rrdns.dns.client.resolver._RESOLVER_FAILURES", 3)
    monkeypatch.setattr(queries._Observer, "_published", AsyncMock(return_value=None))
    failing = [f"ns{number}." for number in range(10)]
    with fake_resolver() as resolver:
        resolver.failing = {".", *failing}
        assert await without_address(resolver, "empty.", *failing) == ["empty."]


async def test_a_name_server_that_only_an_internal_view_lacks_is_no_finding(monkeypatch):
    published = AsyncMock(return_value=Resolution(frozenset({"192.0.2.53"})))
    monkeypatch.setattr(queries._Observer, "_published", published)
    with fake_resolver() as resolver:
        resolver.missing = {"ns.test."}
        assert await without_address(resolver, "ns.test.") == []


@pytest.mark.parametrize(
    ("nameserver", "ttl_seconds", "cached"),
    [
        ("NS.test.", 60, []),
        ("ns.test.", 61, ["mx1.test with a TTL above our 60 s"]),
        ("a.provider.test.", 60, ["test with the name servers a.provider.test"]),
    ],
)
async def test_the_resolver_may_still_have_the_former_records(nameserver, ttl_seconds, cached):
    host, outside = from_text("mx1.test."), from_text("mx.outside.test.")
    expected = Expected(
        (ExpectedZone(from_text("test."), {from_text("ns.test."): frozenset()}, (host,)),),
        (ExpectedMx(host, addresses=frozenset({"192.0.2.1"}), ttl_seconds=60), ExpectedMx(outside)),
    )
    with fake_resolver(
        f"test. 86400 NS {nameserver}",
        f"mx1.test. {ttl_seconds} A 192.0.2.1",
        "mx.outside.test. 3600 A 192.0.2.2",
    ) as resolver:
        assert await queries.check_cache(expected, (resolver.endpoint,)) == cached
