"""Reads a domain's MX hosts, their records and their parent zones through a resolver."""

import ipaddress
from collections.abc import Mapping, Sequence

from rrdns.config.hostnames import check_hostname
from rrdns.config.scalars import checked_address
from rrdns.dns.client.exchange import RECURSION_DESIRED, encoded, exchange
from rrdns.dns.client.replies import Reply, read_reply, records
from rrdns.dns.client.resolver import ResolverUnavailableError
from rrdns.features.init.model import MxHost, NameServer, Record, Survey
from rrdns.model.errors import RrdnsError
from rrdns.model.names import ROOT, Name, is_below, suffix_offsets, to_text
from rrdns.model.rrtypes import (
    AAAA,
    CNAME,
    DNSKEY,
    MX,
    NOERROR,
    NS,
    NXDOMAIN,
    SOA,
    TLSA,
    TXT,
    A,
    type_number,
    type_text,
)
from rrdns.model.settings import Endpoint

_TIMEOUT_SECONDS = 3.0
_TRIES = 2
# The usual record sets at or below an MX host name, as prefix and type. DNS cannot list them all.
_HIDDEN = ((b"", MX), (b"", type_number("CAA")), (b"\x03_25\x04_tcp", TLSA))


class Lookup:
    """Looks up a mail domain's DNS records; may raise ResolverUnavailableError."""

    def __init__(self, resolvers: Sequence[Endpoint]) -> None:
        self._resolvers = list(resolvers)
        self._warnings: list[str] = []

    async def survey(self, domain: Name, nameservers: Mapping[Name, tuple[str, ...]]) -> Survey:
        """Look up `domain`; raises RrdnsError if it has no MX host that can be delegated.

        `nameservers` has the names that the operator chose, with their addresses if given.
        """
        names = await self._own_exchanges(domain)
        hosts = [host for name in names if (host := await self._host(name, domain))]
        if not any(host.addresses for host in hosts):
            problem = f"{to_text(domain)} has no MX host that has an address and can be delegated"
            raise RrdnsError("\n".join([*self._warnings, problem]))
        parents = dict.fromkeys(host.parent for host in hosts)
        signed = [parent for parent in parents if await self._rdatas(parent, DNSKEY)]
        servers = await self._nameservers(hosts, nameservers)
        return Survey(tuple(hosts), servers, tuple(signed), tuple(self._warnings))

    async def _own_exchanges(self, domain: Name) -> list[Name]:
        """Return the MX host names by preference, without those of a third party."""
        reply = await self._query(domain, MX)
        rdatas = sorted(rdata for rdata, _ in records(reply, MX))
        names = list(dict.fromkeys(rdata[2:] for rdata in rdatas if rdata[2:] != ROOT))
        if not names:
            problem = "does not exist" if reply.rcode == NXDOMAIN else "has no MX host"
            raise RrdnsError(f"{to_text(domain)} {problem}: name a domain that your nodes filter")
        # For a customer's domain, the preferred MX host is in the operator's zone.
        is_own = any(is_below(name, domain) for name in names)
        zone = domain if is_own else await self._zone_of(names[0])
        for name in names:
            if not is_below(name, zone):
                self._leave_out(name, f"it is outside {to_text(zone)}")
        return [name for name in names if is_below(name, zone)]

    async def _host(self, name: Name, domain: Name) -> MxHost | None:
        try:
            check_hostname(name)
        except ValueError as error:
            self._leave_out(name, str(error))
            return None
        is_apex = name == domain or await self._zone_of(name) == name
        if is_apex and (name == domain or not is_below(name, domain)):
            self._leave_out(
                name, "the name is the apex of a zone, so it cannot be delegated separately"
            )
            return None
        addresses, owner = await self._addresses(name), to_text(name)
        if not addresses:
            self._warnings.append(f"{owner} has no address at present")
        rrtype = NS if is_apex else CNAME
        targets = await self._rdatas(name, rrtype)
        replaced = [Record(owner, type_text(rrtype), to_text(target)) for target in targets]
        hidden = [
            f"{to_text(prefix + name)} {type_text(rrtype)}"
            for prefix, rrtype in _HIDDEN
            if await self._rdatas(prefix + name, rrtype)
        ]
        return MxHost(
            name,
            parent=await self._zone_of(name[name[0] + 1 :]),
            addresses=tuple(address for address in addresses if self._is_usable(owner, address)),
            replaced=tuple(replaced or (Record.of_address(owner, each) for each in addresses)),
            texts=tuple(await self._rdatas(name, TXT)),
            hidden=tuple(hidden),
        )

    async def _nameservers(
        self, hosts: Sequence[MxHost], chosen: Mapping[Name, tuple[str, ...]]
    ) -> tuple[NameServer, ...]:
        parent = hosts[0].parent
        of_parent = set(await self._rdatas(parent, NS))
        if not chosen:
            chosen = {b"\x03ns%d" % number + parent: () for number in (1, 2)}
            if of_parent & chosen.keys():
                chosen = {b"\x06rrdns%d" % number + parent: () for number in (1, 2)}
        servers = []
        for name, given in chosen.items():
            if any(is_below(name, host.name) for host in hosts):
                raise RrdnsError(
                    f"the name server {to_text(name)} is at or below an MX host name:"
                    " give it a name of its own in the parent zone"
                )
            if name in of_parent:
                self._warnings.append(
                    f"{to_text(name)} is a name server of {to_text(parent)} already: rrdns cannot"
                    " listen on the same address and port as that server"
                )
            published = await self._addresses(name)
            servers.append(NameServer(name, given or published, published))
        return tuple(servers)

    def _leave_out(self, name: Name, reason: str) -> None:
        self._warnings.append(f"the MX host {to_text(name)} is left out: {reason}")

    def _is_usable(self, owner: str, address: str) -> bool:
        try:
            checked_address(address)
        except ValueError as error:
            self._warnings.append(f"an address of {owner} is left out: {error}")
            return False
        return True

    async def _zone_of(self, name: Name) -> Name:
        """Return the apex of the zone that contains a name."""
        for ancestor in (name[offset:] for offset in suffix_offsets(name)):
            if await self._rdatas(ancestor, SOA):
                return ancestor
        return ROOT

    async def _addresses(self, name: Name) -> tuple[str, ...]:
        """Return a name's addresses in order, IPv4 first; an alias has those of its target."""
        rdatas = []
        for rrtype, length in ((A, 4), (AAAA, 16)):
            reply = await self._query(name, rrtype)
            rdatas += sorted(rdata for rdata, _ in records(reply, rrtype) if len(rdata) == length)
        return tuple(str(ipaddress.ip_address(rdata)) for rdata in rdatas)

    async def _rdatas(self, name: Name, rrtype: int) -> list[bytes]:
        return sorted(rdata for rdata, _ in records(await self._query(name, rrtype), rrtype, name))

    async def _query(self, name: Name, rrtype: int) -> Reply:
        problem = "does not answer"
        for resolver in self._resolvers * _TRIES:
            query = encoded(name, rrtype, RECURSION_DESIRED)
            message = await exchange(query, resolver, _TIMEOUT_SECONDS)
            reply = None if message is None else read_reply(message, rrtype)
            if reply is not None and reply.rcode in (NOERROR, NXDOMAIN):
                # Begin with this resolver next time, so that a dead one costs only one timeout.
                self._resolvers.sort(key=resolver.__ne__)
                return reply
            if reply is not None:
                problem = f"returns an error (RCODE {reply.rcode})"
        raise ResolverUnavailableError(
            f"cannot look up {to_text(name)} {type_text(rrtype)}: the resolver"
            f" {self._resolvers[0]} {problem}; name another one with --resolver"
        )
