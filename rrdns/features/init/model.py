"""The present DNS records of a mail domain, as `rrdns init` finds them."""

from dataclasses import dataclass
from typing import NamedTuple

from rrdns.model.names import Name


class Record(NamedTuple):
    """A record in presentation format, without its TTL."""

    name: str
    type: str
    value: str

    @classmethod
    def of_address(cls, name: str, address: str) -> Record:
        """Return the A or AAAA record for an address."""
        return cls(name, "AAAA" if ":" in address else "A", address)


@dataclass(frozen=True, slots=True)
class MxHost:
    """An MX host name that can be delegated from the zone `parent`.

    `replaced` are the parent's records that the delegation replaces. `texts` are the host's TXT
    records, and `hidden` names its other record sets, such as ``_25._tcp.mx1.example.com. TLSA``.
    """

    name: Name
    parent: Name
    addresses: tuple[str, ...]
    replaced: tuple[Record, ...] = ()
    texts: tuple[bytes, ...] = ()
    hidden: tuple[str, ...] = ()
    preference: int = 10


@dataclass(frozen=True, slots=True)
class NameServer:
    """A machine that will run rrdns: the addresses that it should have, and its records now."""

    name: Name
    addresses: tuple[str, ...] = ()
    published: tuple[Record, ...] = ()


@dataclass(frozen=True, slots=True)
class Survey:
    """The results of all DNS lookups for a domain; `hosts` are in the order of MX preference.

    `is_pool` is the operator's word that any node can take the mail of any MX host.
    """

    hosts: tuple[MxHost, ...]
    nameservers: tuple[NameServer, ...]
    signed_parents: tuple[Name, ...] = ()
    warnings: tuple[str, ...] = ()
    is_pool: bool = False
