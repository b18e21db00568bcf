"""Tests looking up the parent's DS records through a caching resolver."""

import dns.rrset
import pytest
from support.servers.fake_resolver import fake_resolver

from rrdns.dns.client.resolver import DnsClient, ResolverUnavailableError
from rrdns.features.dnssec.ds_lookup import query_parent_ds
from rrdns.model.names import from_text

ZONE = from_text("example.com.")
# The resolver's cache has counted the TTL down to 7 s; the RRSIG has the original TTL of an hour.
DS = "example.com. 7 DS 1 13 2 " + "ab" * 32
SIGNATURE = "example.com. 7 RRSIG DS 13 2 3600 20300101000000 20200101000000 1 com. AAAA"


@pytest.mark.parametrize(
    ("records", "ttl"),
    [((DS, SIGNATURE), 3600), ((DS,), 86400), ((DS.replace(" 7 ", " 99999 "),), 99999)],
)
async def test_the_ttl_is_the_one_that_the_parent_gives(records: tuple[str], ttl: int) -> None:
    with fake_resolver(*records) as resolver:
        result = await query_parent_ds(DnsClient(resolver.endpoint, 10_000), ZONE, 5)
    assert result.rdatas == {bytes([0, 1, 13, 2]) + b"\xab" * 32}
    assert (result.ttl_seconds, result.at) == (ttl, 5)


async def test_no_ds_is_something_else_than_no_knowledge(monkeypatch: pytest.MonkeyPatch) -> None:
    with fake_resolver() as resolver:
        asker = DnsClient(resolver.endpoint, 10_000)
        assert not (await query_parent_ds(asker, ZONE, 5)).rdatas
        resolver.missing.add("example.com.")
        assert not (await query_parent_ds(asker, ZONE, 5)).rdatas
        resolver.failing.add("example.com.")
        with pytest.raises(ResolverUnavailableError, match="answers SERVFAIL"):
            await query_parent_ds(asker, ZONE, 5)
        resolver.silent.add("example.com.")
        monkeypatch.setattr("rrdns.dns.client.resolver._TIMEOUT_SECONDS", 0.05)
        with pytest.raises(ResolverUnavailableError, match="gives no answer"):
            await query_parent_ds(asker, ZONE, 5)


async def test_the_zone_itself_knows_nothing_of_its_ds() -> None:
    soa = "ns1. hostmaster. 1 7200 900 1209600 60"
    with fake_resolver() as resolver:
        asker = DnsClient(resolver.endpoint, 10_000)
        resolver.authority = [dns.rrset.from_text("com.", 60, "IN", "SOA", soa)]
        assert not (await query_parent_ds(asker, ZONE, 5)).rdatas
        resolver.authority = [dns.rrset.from_text("example.com.", 60, "IN", "SOA", soa)]
        with pytest.raises(
            ResolverUnavailableError, match="sends the DS query to the zone's own name servers"
        ):
            await query_parent_ds(asker, ZONE, 5)
