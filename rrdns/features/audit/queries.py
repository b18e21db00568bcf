"""Runs the DNS queries for one audited domain, and returns the answers as plain values."""

import time
from collections.abc import Iterable

from rrdns.dns.client.replies import ParsedReply, records
from rrdns.dns.client.resolver import DnsClient, SharedCache
from rrdns.features.audit.expected import Exchange, Expected
from rrdns.features.audit.mta_sts_lookup import Policies
from rrdns.features.audit.observed import Observed, Outcome
from rrdns.features.audit.spf_lookup import SpfReader
from rrdns.model.names import ROOT, Name
from rrdns.model.rrtypes import (
    AAAA,
    CNAME,
    DNSKEY,
    DS,
    MX,
    NOERROR,
    NS,
    NXDOMAIN,
    RCODE_MNEMONICS,
    SERVFAIL,
    SOA,
    A,
)

# A resolver caps TTLs at a day and counts them down. If it returns a TTL above this threshold, the
# real TTL may be longer than a day, so the audit queries the authoritative server.
_SHORT_TTL_SECONDS = 14_400
_SERVERS_TRIED = 2
# Queries to a parent zone are spread over at most this many server addresses.
_SERVERS_KNOWN = 8
# Our MX and NS names are resolved again after this time, so that a recheck gets no cached failure.
_RESOLUTION_SECONDS = 20


class DomainInspector:
    """Collects domains' public DNS data; shared lookups such as SPF includes are cached."""

    def __init__(self, dns_client: DnsClient, spf_include: Name | None = None) -> None:
        self._dns_client = dns_client
        self._policies = Policies(dns_client)
        self._ends = SharedCache(self._end_of_chain)
        self._addresses = SharedCache(dns_client.addresses)
        self._parents = SharedCache(self._servers_above)
        self._spf = SpfReader(dns_client, spf_include)
        self._failures = SharedCache(self._resolution_failure)
        self._started_at = time.monotonic()

    async def close(self) -> None:
        """Close the connections to web servers."""
        await self._policies.close()

    async def inspect(self, domain: Name, expected: Expected) -> Observed:
        """Collect a domain's public DNS data; raises ResolverUnavailableError."""
        reply, bogus = await self._mail_exchanges(domain)
        if reply is None:
            return Observed(Outcome.FAILED, "no answer")
        if reply.rcode == NXDOMAIN:
            return Observed(Outcome.NO_NAME, bogus=bogus)
        if reply.rcode != NOERROR:
            failure = RCODE_MNEMONICS.get(reply.rcode, f"RCODE {reply.rcode}")
            delegation, _ = await self._delegation(domain)
            return Observed(
                Outcome.FAILED,
                failure,
                delegation=delegation,
                unresolved_nameservers=await self._unresolved_nameservers(delegation, expected),
            )
        answers = [(rdata, ttl) for rdata, ttl in records(reply, MX) if len(rdata) > 2]
        mx = tuple(
            sorted(Exchange(int.from_bytes(data[:2], "big"), data[2:]) for data, _ in answers)
        )
        delegation, ds = await self._delegation(domain)
        delegated_to_us = bool(delegation & expected.nameservers)
        return Observed(
            Outcome.FOUND if mx else Outcome.NO_DATA,
            bogus=bogus,
            mx=mx,
            mx_ttl_seconds=await self._ttl(domain, max((ttl for _, ttl in answers), default=0)),
            has_address=bool(mx or await self._dns_client.addresses(domain)),
            aliases=await self._aliases(mx, expected),
            delegation=delegation,
            ds=ds if delegated_to_us else (),
            dnskeys=await self._dns_client.rdatas(domain, DNSKEY) if delegated_to_us else (),
            spf=await self._spf.read(domain, len(mx), expected.ours),
            sts=await self._policies.find(domain),
            unresolved=await self._unresolved(mx, expected),
            unresolved_nameservers=await self._unresolved_nameservers(delegation, expected),
        )

    async def _mail_exchanges(self, domain: Name) -> tuple[ParsedReply | None, bool]:
        """Query MX; return the reply, and whether it needed DNSSEC validation turned off."""
        reply = await self._dns_client.query(domain, MX)
        if reply is None or reply.rcode != SERVFAIL:
            return reply, False
        unchecked = await self._dns_client.query(domain, MX, validated=False)
        if unchecked is None or unchecked.rcode not in (NOERROR, NXDOMAIN):
            return reply, False
        return unchecked, True

    async def _rdatas(self, name: Name, rrtype: int) -> tuple[bytes, ...]:
        return await self._dns_client.rdatas(name, rrtype) or ()

    # --- queries for the MX hosts and the MX TTL --------------------------------------------------

    async def _aliases(self, mx: Iterable[Exchange], expected: Expected) -> dict[Name, Name]:
        others = [each.name for each in mx if each.name not in expected.ours and each.name != ROOT]
        aliases = {}
        for name in others:
            end, addresses = await self._ends.get(name)
            if end not in expected.ours:
                ours = (
                    expected.addresses[each] for each in addresses if each in expected.addresses
                )
                end = next(ours, end)
            if end != name:
                aliases[name] = end
        return aliases

    async def _unresolved(self, mx: Iterable[Exchange], expected: Expected) -> dict[Name, str]:
        return {
            name: failure
            for _, name in mx
            if name in expected.ours and (failure := await self._recent_failure(name))
        }

    async def _recent_failure(self, name: Name) -> str:
        period = int((time.monotonic() - self._started_at) // _RESOLUTION_SECONDS)
        return await self._failures.get((name, period))

    async def _resolution_failure(self, name_and_period: tuple[Name, int]) -> str:
        """Return why the resolver has no address for a name; empty if it has one."""
        for rrtype in (A, AAAA):
            reply = await self._dns_client.query(name_and_period[0], rrtype)
            if reply is not None and records(reply, rrtype):
                return ""
        if reply is None:
            return "no answer"
        if reply.rcode == NOERROR:
            # A name server's empty answer includes the SOA (RFC 2308, section 3). An empty answer
            # without it comes from an intermediary, such as a forwarder that filters private
            # addresses.
            return "no address record" if records(reply, SOA, authority=True) else ""
        return RCODE_MNEMONICS.get(reply.rcode, f"RCODE {reply.rcode}")

    async def _end_of_chain(self, name: Name) -> tuple[Name, tuple[bytes, ...]]:
        """Follow an MX host's CNAMEs; return the final name (root if NXDOMAIN) and its A data."""
        reply = await self._dns_client.query(name, A)
        if reply is None or reply.rcode != NOERROR:
            return ROOT if reply is not None and reply.rcode == NXDOMAIN else name, ()
        aliases = {each.owner: each.rdata for each in reply.answer if each.rrtype == CNAME}
        # Remove each alias as it is followed, so that a CNAME loop terminates.
        while (end := aliases.pop(name, None)) is not None:
            name = end
        return name, tuple(rdata for rdata, _ in records(reply, A))

    async def _ttl(self, domain: Name, ttl_seconds: int) -> int:
        """Return the authoritative TTL of the MX records if the resolver may have reduced it."""
        if ttl_seconds <= _SHORT_TTL_SECONDS:
            return ttl_seconds
        servers = await self._rdatas(domain, NS)
        for address in (await self._addresses_of_some(servers))[:_SERVERS_TRIED]:
            reply = await self._dns_client.query_server(address, domain, MX)
            if reply is not None:
                return max((ttl for _, ttl in records(reply, MX)), default=ttl_seconds)
        return ttl_seconds

    # --- queries for the delegation ---------------------------------------------------------------

    async def _delegation(self, domain: Name) -> tuple[frozenset[Name], tuple[bytes, ...]]:
        """Return a domain's NS and DS records as published in the parent zone.

        A resolver returns the child's own NS records, so the parent's servers are queried directly.
        If none answers, the resolver's answer is used instead.
        """
        servers = await self._parents.get(parent_of(domain))
        # Pick the first server by domain name, to spread the load over the registry's servers.
        first = sum(domain) % len(servers) if servers else 0
        for address in (servers[first:] + servers[:first])[:_SERVERS_TRIED]:
            reply = await self._dns_client.query_server(address, domain, NS)
            if reply is None:
                continue
            if below := records(reply, NS, domain):
                # This server hosts both the parent and the child zone, and answered from the child.
                return frozenset(rdata for rdata, _ in below), await self._rdatas(domain, DS)
            names = frozenset(rdata for rdata, _ in records(reply, NS, domain, authority=True))
            # A refusal from a lame server or a firewall says nothing about the domain.
            if names or reply.authoritative:
                ds = records(reply, DS, domain, authority=True)
                return names, tuple(rdata for rdata, _ in ds)
        names = frozenset(await self._rdatas(domain, NS))
        return names, await self._rdatas(domain, DS) if names else ()

    async def _unresolved_nameservers(
        self, delegation: frozenset[Name], expected: Expected
    ) -> tuple[Name, ...]:
        if delegation.isdisjoint(expected.nameservers):
            return ()
        missing = sorted(expected.nameservers - delegation)
        return tuple([name for name in missing if await self._recent_failure(name)])

    async def _servers_above(self, name: Name) -> tuple[str, ...]:
        """Return addresses of the name servers of the zone that a name is in."""
        while True:
            servers = await self._rdatas(name, NS)
            if servers or name == ROOT:
                return await self._addresses_of_some(servers)
            name = parent_of(name)

    async def _addresses_of_some(self, servers: tuple[Name, ...]) -> tuple[str, ...]:
        addresses: list[str] = []
        for server in sorted(servers):
            addresses += await self._addresses.get(server)
            if len(addresses) >= _SERVERS_KNOWN:
                break
        return tuple(addresses[:_SERVERS_KNOWN])


def parent_of(name: Name) -> Name:
    """Return a name without its leftmost label; the root is its own parent."""
    return name[1 + name[0] :] or ROOT
