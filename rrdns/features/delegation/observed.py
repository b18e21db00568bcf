"""The public DNS data of a zone and of an MX name, as plain values that `queries.py` collects."""

from collections.abc import Mapping
from types import MappingProxyType
from typing import NamedTuple

from rrdns.model.names import Name


class Referral(NamedTuple):
    """One parent server's reply about a zone.

    `cut` is the name that it delegates to `nameservers`; there are none if the zone is not
    delegated. `glue` is None if the reply cannot show it: it came from a resolver, or from a server
    that also has the child zone.
    """

    cut: Name
    nameservers: frozenset[Name] = frozenset()
    glue: Mapping[Name, frozenset[str]] | None = None


class Parent(NamedTuple):
    """The parent's side of a zone cut.

    `referrals` has the distinct replies of the parent's servers, and is empty if nothing is known.
    Without `is_direct`, none of them replied and the data are the resolver's. `ds` is None if the
    query failed.
    """

    referrals: tuple[Referral, ...]
    ds: tuple[bytes, ...] | None = ()
    is_direct: bool = True


class Server(NamedTuple):
    """The replies of one address of a name server.

    `silent` lists the transports without a reply. `lame` describes a reply that is not
    authoritative for the zone. `dnskeys` is None if they were not fetched.
    """

    name: Name
    address: str
    silent: tuple[str, ...] = ()
    lame: str = ""
    dnskeys: tuple[bytes, ...] | None = None
    has_route: bool = True
    is_local: bool = False


class ObservedZone(NamedTuple):
    """A zone's delegation and name servers; `without_address` maps NS names to their failure."""

    parent: Parent
    servers: tuple[Server, ...] = ()
    without_address: Mapping[Name, "Resolution"] = MappingProxyType({})


class Resolution(NamedTuple):
    """The addresses that the resolver returns for a name, or the `failure`, such as NXDOMAIN.

    Without `is_certain`, the failure may be the resolver's own.
    """

    addresses: frozenset[str] = frozenset()
    failure: str = ""
    is_certain: bool = True
