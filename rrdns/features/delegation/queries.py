"""Runs one round of DNS checks: queries the resolver, the parent's servers and our own."""

import asyncio
import secrets
import socket
from collections.abc import Collection, Iterable
from ipaddress import ip_address

from rrdns.dns.client.direct import query_server
from rrdns.dns.client.own_addresses import is_local
from rrdns.dns.client.replies import Reply, records
from rrdns.dns.client.resolver import (
    DnsClient,
    ResolverUnavailableError,
    SharedCache,
    system_resolvers,
)
from rrdns.features.delegation.expected import Expected, ExpectedMx, ExpectedZone
from rrdns.features.delegation.findings import judge_mx, judge_zone
from rrdns.features.delegation.observed import ObservedZone, Parent, Referral, Resolution, Server
from rrdns.features.delegation.report import Code, Result, SkippedCheck
from rrdns.model.names import ROOT, Name, is_below, suffix_offsets
from rrdns.model.rrtypes import AAAA, DNSKEY, DS, NOERROR, NS, NXDOMAIN, RCODE_MNEMONICS, SOA, A
from rrdns.model.settings import Config, Endpoint

_PORT = 53
_QUERIES_PER_SECOND = 100
_PARENT_SERVERS = 4
# Limits the number of sockets that are open at once when many zones are checked.
_ZONES_AT_ONCE = 8


def resolvers_of(config: Config) -> tuple[Endpoint, ...]:
    """Return the resolver of `monitor_delegation`, else of `audit`, else of this machine.

    The last case reads a file, so this function may block.
    """
    monitor = config.monitor_delegation
    configured = (monitor.resolver if monitor else None) or config.audit.resolver
    return system_resolvers() if configured is None else (configured,)


async def check_dns(expected: Expected, resolvers: tuple[Endpoint, ...]) -> list[Result]:
    """Run all DNS checks; a resolver that is down yields a single `SkippedCheck`."""
    dns_client = DnsClient(resolvers[0], _QUERIES_PER_SECOND, resolvers[1:])
    observer = _Observer(dns_client)
    results: list[Result]
    try:
        await dns_client.check()
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(observer.check_zone(zone)) for zone in expected.zones]
            tasks += [group.create_task(observer.check_mx(mx)) for mx in expected.mx]
        results = [result for task in tasks for result in task.result()]
    except* ResolverUnavailableError:
        text = f"the resolver {dns_client.resolver} does not answer, or refuses this machine"
        results = [SkippedCheck("", text, tuple(Code))]
    return results


class _Observer:
    """Collects the data of one round; lookups that several zones need are made once."""

    def __init__(self, dns_client: DnsClient) -> None:
        self._dns_client = dns_client
        self._zones_at_once = asyncio.Semaphore(_ZONES_AT_ONCE)
        self._nameserver_addresses = SharedCache(self._resolve_nameserver)
        self._enclosing_zones = SharedCache(self._enclosing_zone)
        self._recursion_tests = SharedCache(self._recurses_below)

    async def check_mx(self, mx: ExpectedMx) -> list[Result]:
        return [judge_mx(mx, await self._resolve(mx.name, mx.rrtypes, validated=True))]

    async def check_zone(self, zone: ExpectedZone) -> list[Result]:
        async with self._zones_at_once:
            return list(judge_zone(zone, await self._observe(zone)))

    async def _observe(self, zone: ExpectedZone) -> ObservedZone:
        parent = await self._parent(zone)
        queries, without_address = [], {}
        for name, configured in zone.nameservers.items():
            glue = ((each.glue or {}).get(name, ()) for each in parent.referrals)
            addresses = configured.union(*glue)
            if not configured:
                resolution = await self._nameserver_addresses.get(name)
                addresses |= resolution.addresses
                if not addresses:
                    without_address[name] = resolution
            queries += [(name, address) for address in sorted(addresses)]
        servers = await asyncio.gather(*(_query_server(zone, *each, parent) for each in queries))
        return ObservedZone(parent, tuple(servers), without_address)

    # --- queries to the resolver ----------------------------------------------------------------

    async def _resolve(self, name: Name, rrtypes: Iterable[int], *, validated: bool) -> Resolution:
        replies = [
            await self._dns_client.query(name, each, validated=validated) for each in rrtypes
        ]
        addresses = frozenset(
            address
            for reply in replies
            if reply is not None
            for record in reply.answer
            if (address := _address(record.rrtype, record.rdata))
        )
        if addresses:
            return Resolution(addresses)
        for reply in replies:
            if not _is_conclusive(reply):
                failure = "timeout" if reply is None else _rcode_text(reply)
                return Resolution(failure=failure, is_certain=await self._resolver_works(name))
        is_missing = any(reply and reply.rcode == NXDOMAIN for reply in replies)
        return Resolution(failure="NXDOMAIN" if is_missing else "no address record")

    async def _resolve_nameserver(self, name: Name) -> Resolution:
        return await self._resolve(name, (A, AAAA), validated=False)

    async def _resolver_works(self, name: Name) -> bool:
        """Return whether the resolver still reaches the servers of some zone above a name.

        A resolver that has lost its uplink answers from its cache, and SERVFAIL to the rest. The
        root does not count, because many resolvers have a copy of it.
        """
        for ancestor in _ancestors(name):
            if ancestor != ROOT and await self._recursion_tests.get(ancestor):
                return True
        return False

    async def _recurses_below(self, ancestor: Name) -> bool:
        label = secrets.token_hex(4).encode()
        uncached = bytes([len(label)]) + label + ancestor
        return _is_conclusive(await self._dns_client.query(uncached, A, validated=False))

    async def _enclosing_zone(self, name: Name) -> Referral:
        """Return the closest zone at or above a name whose NS records the resolver returns."""
        for candidate in (name, *_ancestors(name)):
            reply = await self._dns_client.query(candidate, NS, validated=False)
            if reply is not None and (nameservers := _nameservers(reply, candidate)):
                return Referral(candidate, nameservers)
        return Referral(ROOT)

    # --- queries to the parent zone's name servers ----------------------------------------------

    async def _parent(self, zone: ExpectedZone) -> Parent:
        """Get a zone's delegation directly from the name servers of its parent zone.

        A resolver cannot show the delegation reliably: it caches, and prefers the child zone's
        records.
        """
        start = await self._enclosing_zones.get(next(iter(_ancestors(zone.apex)), ROOT))
        last, replies = await self._descend(start, zone.apex)
        if last.nameservers & zone.nameservers.keys() and await self._is_unserved(last):
            # The delegation is lame: an ancestor of the zone is delegated to our name servers, but
            # they do not serve that ancestor.
            return Parent((last,))
        if not replies:
            return await self._parent_by_resolver(zone.apex)
        referrals = list({_identity(each): each for each in replies.values()}.values())
        if not any(each.nameservers & zone.nameservers.keys() for each in referrals):
            for host in zone.hosts[:_PARENT_SERVERS]:
                _, below = await self._descend(last, host)
                for each in below.values():
                    if each.nameservers & zone.nameservers.keys():
                        return Parent((each,))
        reply = await query_server(Endpoint(next(iter(replies)), _PORT), zone.apex, DS)
        return Parent(tuple(referrals), _ds_records(reply, zone.apex))

    async def _descend(self, start: Referral, name: Name) -> tuple[Referral, dict[str, Referral]]:
        """Follow referrals towards a name; return the last zone and its servers' replies."""
        current = start
        while True:
            addresses = await self._server_addresses(current)
            replies = await asyncio.gather(
                *(query_server(Endpoint(address, _PORT), name, NS) for address in addresses)
            )
            referrals = {
                address: referral
                for address, reply in zip(addresses, replies, strict=True)
                if reply is not None and (referral := _read_referral(reply, current.cut, name))
            }
            deeper = next((each for each in referrals.values() if each.cut != name), None)
            if deeper is None:
                return current, referrals
            current = deeper

    async def _is_unserved(self, zone: Referral) -> bool:
        """Return whether servers of a zone reply, but none of them authoritatively."""
        addresses = await self._server_addresses(zone)
        replies = await asyncio.gather(
            *(query_server(Endpoint(address, _PORT), zone.cut, SOA) for address in addresses)
        )
        return any(replies) and all(_lameness(each, zone.cut) for each in replies if each)

    async def _server_addresses(self, zone: Referral) -> list[str]:
        addresses: set[str] = set()
        for name in sorted(zone.nameservers)[:_PARENT_SERVERS]:
            glue = (zone.glue or {}).get(name)
            addresses |= glue or (await self._nameserver_addresses.get(name)).addresses
        return sorted(filter(_has_route, addresses))

    async def _parent_by_resolver(self, apex: Name) -> Parent:
        reply = await self._dns_client.query(apex, NS, validated=False)
        ds = _ds_records(await self._dns_client.query(apex, DS, validated=False), apex)
        if reply is None or not _is_conclusive(reply):
            return Parent((), ds, is_direct=False)
        return Parent((Referral(apex, _nameservers(reply, apex)),), ds, is_direct=False)


async def _query_server(zone: ExpectedZone, name: Name, address: str, parent: Parent) -> Server:
    if not _has_route(address):
        return Server(name, address, has_route=False)
    endpoint = Endpoint(address, _PORT)
    udp, tcp = await asyncio.gather(
        query_server(endpoint, zone.apex, SOA),
        query_server(endpoint, zone.apex, SOA, over_tcp=True),
    )
    silent = tuple(label for label, reply in (("UDP", udp), ("TCP", tcp)) if reply is None)
    lame = next(filter(None, (_lameness(each, zone.apex) for each in (udp, tcp) if each)), "")
    dnskeys = None
    if parent.ds and (udp or tcp) and not lame:
        reply = await query_server(endpoint, zone.apex, DNSKEY, over_tcp=udp is None)
        if reply is not None and reply.rcode == NOERROR:
            dnskeys = tuple(rdata for rdata, _ in records(reply, DNSKEY, zone.apex))
    return Server(name, address, silent, lame, dnskeys, is_local=is_local(address))


def _lameness(reply: Reply, apex: Name) -> str:
    if reply.rcode != NOERROR:
        return f"it answers {_rcode_text(reply)}"
    return (
        ""
        if reply.authoritative and records(reply, SOA, apex)
        else "the server does not have this zone"
    )


def _read_referral(reply: Reply, zone: Name, name: Name) -> Referral | None:
    """Read the reply of a server of `zone` to an NS query for `name`; None if it is lame."""
    if not _is_conclusive(reply):
        return None
    if reply.authoritative:
        return Referral(name, _nameservers(reply, name))
    cut = next((record.owner for record in reply.authority if record.rrtype == NS), zone)
    if len(cut) <= len(zone) or not is_below(name, cut):
        return None
    nameservers = frozenset(rdata for rdata, _ in records(reply, NS, cut, authority=True))
    glue = {
        nameserver: frozenset(
            address
            for record in reply.additional
            if record.owner == nameserver and (address := _address(record.rrtype, record.rdata))
        )
        for nameserver in nameservers
    }
    return Referral(cut, nameservers, glue)


def _identity(referral: Referral) -> tuple[Collection[Name], Collection[object]]:
    return referral.nameservers, frozenset((referral.glue or {}).items())


def _ds_records(reply: Reply | None, apex: Name) -> tuple[bytes, ...] | None:
    if reply is None or not _is_conclusive(reply):
        return None
    return tuple(rdata for rdata, _ in records(reply, DS, apex))


def _nameservers(reply: Reply, owner: Name) -> frozenset[Name]:
    return frozenset(rdata for rdata, _ in records(reply, NS, owner))


def _address(rrtype: int, rdata: bytes) -> str | None:
    return str(ip_address(rdata)) if (rrtype, len(rdata)) in ((A, 4), (AAAA, 16)) else None


def _is_conclusive(reply: Reply | None) -> bool:
    return reply is not None and reply.rcode in (NOERROR, NXDOMAIN)


def _rcode_text(reply: Reply) -> str:
    return RCODE_MNEMONICS.get(reply.rcode, f"RCODE {reply.rcode}")


def _ancestors(name: Name) -> list[Name]:
    """Return the names above a name, the closest first."""
    return [name[offset:] for offset in suffix_offsets(name) if offset]


def _has_route(address: str) -> bool:
    """Return whether this machine can send to an address; a UDP connect sends nothing."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    try:
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.connect((address, _PORT))
    except OSError:
        return False
    return True
