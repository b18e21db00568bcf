"""Queries the other name servers of a zone for their DNSKEY records.

If one of them already signs the zone, the parent may have the DS of its key, and answers signed
with a different key would be bogus.
"""

import asyncio
import ipaddress
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from rrdns.dns.client.exchange import encoded, exchange
from rrdns.dns.client.own_addresses import is_local
from rrdns.dns.client.replies import read_reply, records
from rrdns.features.peers.model import PEERS
from rrdns.model.endpoints import Endpoint
from rrdns.model.example_addresses import is_example
from rrdns.model.names import Name, suffix_offsets
from rrdns.model.rrtypes import AAAA, DNSKEY, NOERROR, NOTAUTH, NS, REFUSED, SOA, A
from rrdns.model.settings import Config

_PORT = 53
_TRY_SECONDS = 0.4
_MAX_AT_ONCE = 200

# Maps each name server of a zone to the RDATA of its DNSKEY records, or to None if it did not
# answer.
Seen = Mapping[Endpoint, frozenset[bytes] | None]


class PeerKeyQuery(NamedTuple):
    """The peers to query for the keys of a zone or profile, and the apex to query for.

    - `apex`: None for a profile without domains.
    - `place`: the number of peer addresses listed before ours, or 0 if ours is unknown.
    - `unknown`: name servers that cannot be queried, because no zone of this server has their
      addresses.
    """

    apex: Name | None
    others: tuple[Endpoint, ...] = ()
    place: int = 0
    unknown: tuple[Name, ...] = ()


def secondaries(config: Config) -> Iterator[Endpoint]:
    """Yield the secondaries to query for keys: their zone copies outlast a key loss here."""
    for each in () if config.transfers is None else config.transfers.secondaries:
        address = str(each.network.network_address)
        if each.port is not None and not is_example(address):
            yield Endpoint(address, each.port)


def peer_key_query(
    config: Config, holder: Name | str, more: Iterable[Endpoint] = ()
) -> PeerKeyQuery:
    """Return the other name servers of a zone or profile, followed by the servers in `more`."""
    if isinstance(holder, str):
        apex = next((name for name, own in config.domains.items() if own.name == holder), None)
        contents = config.profiles[holder].contents
    else:
        apex, contents = holder, config.zones[holder].contents
    servers = contents.rrsets.get(b"", {}).get(NS)
    names = [name.lower() for name in (() if servers is None else servers.rdatas)]
    by_name = {name: tuple(_addresses(config, name)) for name in names}
    addresses = [address for name in names for address in by_name[name]]
    ours = [_is_ours(config, address) for address in addresses]
    first = ours.index(True) if True in ours else 0
    others = [each for each in PEERS.of(config).servers if each not in config.server.listen]
    others += [
        Endpoint(address, _PORT)
        for address, is_ours in zip(addresses, ours, strict=True)
        if not is_ours and not is_example(address)
    ]
    place = sum(Endpoint(address, _PORT) in others for address in addresses[:first])
    unknown = [] if PEERS.of(config).servers else [name for name in names if not by_name[name]]
    if len(unknown) == 1 and True not in ours:
        # No known address is ours, so the one unknown name server must be this server.
        unknown.clear()
    return PeerKeyQuery(apex, tuple(dict.fromkeys([*others, *more])), place, tuple(unknown))


def _addresses(config: Config, name: Name) -> Iterator[str]:
    """Yield the static addresses of a name server that is in a zone of this server."""
    for offset in suffix_offsets(name):
        zone = config.zones.get(name[offset:])
        if zone is not None:
            types = zone.contents.rrsets.get(name[:offset], {})
            for rrtype in (A, AAAA):
                if rrtype in types:
                    yield from (str(ipaddress.ip_address(each)) for each in types[rrtype].rdatas)
            return


def _is_ours(config: Config, address: str) -> bool:
    """Return whether this server listens on an address, explicitly or by a wildcard bind."""
    parsed = ipaddress.ip_address(address)
    listening = [ipaddress.ip_address(each.address) for each in config.server.listen]
    if parsed in listening:
        return True
    if not any(each.is_unspecified for each in listening):
        return False
    return is_local(address)


async def query_peer_keys(queries: Iterable[PeerKeyQuery], seconds: float) -> list[Seen]:
    """Query all peers for DNSKEY records within `seconds`; return one result for each zone."""
    until = asyncio.get_running_loop().time() + seconds
    at_once = asyncio.Semaphore(_MAX_AT_ONCE)

    async def ask(each: PeerKeyQuery) -> Seen:
        if each.apex is None:
            return {}
        results = await asyncio.gather(
            *(_query(each.apex, one, until, at_once) for one in each.others)
        )
        return {server: keys for seen in results for server, keys in seen.items()}

    return await asyncio.gather(*map(ask, queries))


async def _query(apex: Name, server: Endpoint, until: float, at_once: asyncio.Semaphore) -> Seen:
    """Query one server for a zone's DNSKEY records, and return {server: records}.

    The value is None if the query failed. The dict is empty if the server does not serve the zone.
    """
    now = asyncio.get_running_loop().time
    async with at_once:
        while (left := until - now()) > 0:
            begun, seconds = now(), min(left, _TRY_SECONDS)
            reply = await exchange(encoded(apex, DNSKEY, 0, dnssec_ok=True), server, seconds)
            message = None if reply is None else read_reply(reply)
            if message is not None and message.rcode in (NOERROR, REFUSED, NOTAUTH):
                keys = frozenset(rdata for rdata, _ in records(message, DNSKEY, apex))
                is_served = keys or records(message, SOA, apex, authority=True)
                return {server: keys} if is_served else {}
            if message is not None or now() - begun < seconds / 2:
                # The server is unreachable or returned an error: a retry would not help.
                break
    return {server: None}
