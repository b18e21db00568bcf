"""The public DNS data of a zone and of an MX name, as plain values that `queries.py` collects."""

from collections.abc import Mapping, Set
from typing import NamedTuple

from rrdns.model.names import Name


class Referral(NamedTuple):
    """The reply of one of the parent zone's name servers to a query about a child zone.

    - `cut` is the name that the parent delegates.
    - `nameservers` are its NS names, and are empty if the zone is not delegated.
    - `glue` is None if the reply cannot show the parent's glue records. That is the case if it came
      from a resolver, or from a server that also serves the child zone.
    """

    cut: Name
    nameservers: frozenset[Name] = frozenset()
    glue: Mapping[Name, frozenset[str]] | None = None


class Parent(NamedTuple):
    """The delegation of a zone, as its parent zone publishes it.

    - `referrals` has the distinct replies of the parent's servers, and is empty if nothing is
      known.
    - `ds` has the DS records, or is None if the query for them failed.
    - `is_direct` is false if no parent server replied, so that the data came from the resolver.
    - `own_answers` has the parent's servers that delegate the zone, and yet answer for an MX host.
    - `cached_ds` has the DS records that only the resolver still returns, while a zone moves to us.
    """

    referrals: tuple[Referral, ...]
    ds: tuple[bytes, ...] | None = ()
    is_direct: bool = True
    own_answers: tuple[str, ...] = ()
    cached_ds: tuple[bytes, ...] = ()

    def delegates_elsewhere(self, ours: Set[Name]) -> bool:
        """Return whether the parent lists a name server that is not one of `ours`."""
        return any(each.nameservers - ours for each in self.referrals)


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
    """A zone's delegation and name servers.

    `without_address` maps NS names to their failure. `aliases` are the NS names with a CNAME.
    """

    parent: Parent
    servers: tuple[Server, ...] = ()
    without_address: Mapping[Name, Resolution] = frozendict()
    aliases: tuple[Name, ...] = ()


class Resolution(NamedTuple):
    """The addresses that the resolver returns for a name, or the `failure`, such as NXDOMAIN.

    If `is_certain` is false, the fault may lie with the resolver rather than with the name.
    `ttl_seconds` is how long the resolver will go on returning these addresses.
    """

    addresses: frozenset[str] = frozenset()
    failure: str = ""
    is_certain: bool = True
    is_alias: bool = False
    ttl_seconds: int = 0
