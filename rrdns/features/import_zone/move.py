"""Plans the move of imported zones to rrdns: new NS, glue and SOA records, and the MX hosts.

Nothing is looked up. All other records stay as the files have them.
"""

import ipaddress
import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from rrdns.config.schema import SoaModel, ZoneModel
from rrdns.features.dane.schema import ANSWERING_PREFIXES
from rrdns.features.import_zone.hosts import (
    apex_exchanges,
    has_separate_groups,
    hosts_to_move,
    is_one_cluster,
    other_services,
)
from rrdns.features.import_zone.model import (
    Addresses,
    ImportedZone,
    Types,
    addresses_in,
    home_of,
    types_at,
)
from rrdns.model.errors import RrdnsError
from rrdns.model.hosts import Host
from rrdns.model.names import Name, is_below, to_bare_text, to_text
from rrdns.model.rrtypes import AAAA, CNAME, NS, SOA, TLSA, A
from rrdns.model.zones import RRset


@dataclass(frozen=True)
class Move:
    """The zones as the files have them, and the new addresses of name servers and MX hosts."""

    zones: Sequence[ImportedZone]
    servers: Addresses
    hosts: Addresses
    is_pool: bool

    @cached_property
    def old_addresses(self) -> Addresses:
        """The addresses that the files have for each MX host."""
        return _sorted_addresses(self.zones, self.hosts)

    @cached_property
    def new_zones(self) -> list[ImportedZone]:
        """The zones as rrdns must serve them."""
        return [self._moved(zone) for zone in self.zones]

    def _moved(self, zone: ImportedZone) -> ImportedZone:
        ttl_seconds = ZoneModel().ttl
        ns = RRset(NS, ttl_seconds, tuple(self.servers))
        soa = RRset(SOA, ttl_seconds, (_next_soa(zone, ns.rdatas[0]),))
        rrsets = {**zone.rrsets, zone.apex: {**zone.rrsets.get(zone.apex, {}), SOA: soa, NS: ns}}
        for child in self.zones:
            if NS in rrsets.get(child.apex, {}):
                rrsets[child.apex] = {**rrsets[child.apex], NS: ns}
        for name, addresses in self.servers.items():
            if is_below(name, zone.apex):
                rrsets[name] = _with_addresses(rrsets.get(name, {}), addresses, ttl_seconds)
        for name in filter(zone.may_be_host, self.hosts):
            rrsets[name] = _with_addresses(rrsets[name], self.hosts[name], Host.ttl_seconds)
        return replace(zone, rrsets=rrsets)


def plan_move(
    zones: Sequence[ImportedZone], servers: Addresses, named: Sequence[Name], *, is_pool: bool
) -> Move:
    """Return the move to `servers`; `named` holds the MX hosts if the operator has chosen them.

    Raises RrdnsError if the result would not work, or could lose mail.
    """
    hosts = _sorted_addresses(zones, named or hosts_to_move(zones))
    if is_pool:
        if not named and not is_one_cluster(zones, [*hosts]):
            raise RrdnsError(
                f"--pool cannot tell whether the hosts {', '.join(map(to_text, hosts))} are one"
                " cluster: name those of your filtering nodes with --host"
            )
        if not has_separate_groups(zones, [*hosts]):
            hosts = _pooled(zones, hosts)
    return Move(zones, _checked_servers(zones, servers, hosts), hosts, is_pool)


def tlsa_of(zones: Sequence[ImportedZone], host: Name) -> frozenset[bytes]:
    """Return a host's TLSA records, or the target of their alias if the files lack them."""
    exact, wildcard = (types_at(zones, each + host) for each in ANSWERING_PREFIXES)
    types = exact or wildcard
    if CNAME in types:
        target = types[CNAME].rdatas[0].lower()
        types = types_at(zones, target)
        if TLSA not in types:
            return frozenset({target})
    return frozenset(types[TLSA].rdatas if TLSA in types else ())


def _sorted_addresses(zones: Sequence[ImportedZone], hosts: Iterable[Name]) -> Addresses:
    # Providers export the records of an RRset in any order.
    return {
        host: tuple(sorted(addresses_in(zone.rrsets[host]), key=_packed))
        for host in hosts
        for zone in zones
        if zone.may_be_host(host)
    }


def _pooled(zones: Sequence[ImportedZone], hosts: Addresses) -> Addresses:
    if len({tlsa_of(zones, host) for host in hosts}) > 1:
        raise RrdnsError(
            f"--pool would break DANE, because the TLSA records of {', '.join(map(to_text, hosts))}"
            " differ: publish every node's key at each name, wait for their TTL, and export again"
        )
    pool = tuple(dict.fromkeys(address for own in hosts.values() for address in own))
    return {host: own if other_services(zones, host) else pool for host, own in hosts.items()}


def _checked_servers(
    zones: Sequence[ImportedZone], servers: Addresses, hosts: Addresses
) -> Addresses:
    """Return the name servers with their addresses; raises RrdnsError if one cannot work."""
    taken = {*hosts, *apex_exchanges(zones), *(zone.apex for zone in zones)}
    found = {
        name: _completed(given, addresses_in(types_at(zones, name)))
        for name, given in servers.items()
    }
    for name, addresses in found.items():
        shown = to_bare_text(name)
        if name in taken:
            raise RrdnsError(
                f"{shown} is an MX host or a zone's apex: give the name server a name of its own,"
                " such as ns1"
            )
        if not addresses and home_of(zones, name):
            raise RrdnsError(
                f"{shown} is in the zone, but has no address: write --nameserver {shown}=ADDRESS"
            )
    return found


def _completed(given: tuple[str, ...], old: tuple[str, ...]) -> tuple[str, ...]:
    """Add the old addresses of each family that is not given, unless the machine has changed."""
    families = {":" in address for address in given}
    both = (*given, *(address for address in old if (":" in address) not in families))
    return both if set(both) == set(old) else given


def _next_soa(zone: ImportedZone, primary: Name) -> bytes:
    """Return the default SOA, with a serial that secondaries take as newer than the file's."""
    old = zone.rrsets.get(zone.apex, {}).get(SOA)
    serial = 0 if old is None else struct.unpack("!5I", old.rdatas[0][-20:])[0]
    default = SoaModel()
    timers = (default.refresh, default.retry, default.expire, default.minimum)
    numbers = struct.pack("!5I", (serial + 1) % 2**32, *timers)
    return primary + b"\x0ahostmaster" + zone.apex + numbers


def _packed(address: str) -> bytes:
    return ipaddress.ip_address(address).packed


def _with_addresses(types: Types, addresses: Sequence[str], ttl_seconds: int) -> Types:
    new = {rrtype: rrset for rrtype, rrset in types.items() if rrtype not in (A, AAAA, CNAME)}
    for rrtype, size in ((A, 4), (AAAA, 16)):
        if rdatas := tuple(rdata for rdata in map(_packed, addresses) if len(rdata) == size):
            new[rrtype] = RRset(rrtype, ttl_seconds, rdatas)
    return new
