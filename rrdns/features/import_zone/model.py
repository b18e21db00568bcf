"""An imported zone, and the lookups of names in several of them."""

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from rrdns.config.scalars import checked_address
from rrdns.model.names import WILDCARD, Name, is_below, suffix_offsets
from rrdns.model.rrtypes import AAAA, NS, TARGET_OFFSETS, A
from rrdns.model.zones import RRset

Types = Mapping[int, RRset]
Addresses = Mapping[Name, tuple[str, ...]]


@dataclass(frozen=True)
class ImportedZone:
    """One zone to import: its RRsets by owner, and its source."""

    apex: Name
    rrsets: Mapping[Name, Types]
    source: str

    def may_be_host(self, name: Name) -> bool:
        """Return whether a name has addresses in this zone, all unicast, and is not delegated."""
        types = self.rrsets.get(name, {})
        if A not in types and AAAA not in types:
            return False
        above = [name[offset:] for offset in suffix_offsets(name)]
        cuts = above[: above.index(self.apex)] if self.apex in above else above
        if any(NS in self.rrsets.get(cut, {}) for cut in cuts):
            return False
        return all(map(is_usable_address, addresses_in(types)))

    def wildcard_of(self, name: Name) -> Name | None:
        """Return the wildcard that could match a name, or None if the name itself exists.

        It is directly below the closest encloser (RFC 4592, section 3.3.1), and need not exist.
        """
        above = (name[offset:] for offset in suffix_offsets(name))
        encloser = next((each for each in above if each in self._names), self.apex)
        return None if encloser == name else WILDCARD + encloser

    @cached_property
    def _names(self) -> set[Name]:
        """Every name that exists, empty non-terminals included."""
        return {owner[offset:] for owner in self.rrsets for offset in suffix_offsets(owner)}


def home_of(zones: Sequence[ImportedZone], name: Name) -> ImportedZone | None:
    """Return the closest zone that contains a name, if any."""
    above = (zone for zone in zones if is_below(name, zone.apex))
    return max(above, key=lambda zone: len(zone.apex), default=None)


def types_at(zones: Sequence[ImportedZone], name: Name) -> Types:
    """Return the RRsets of a name in its closest zone."""
    home = home_of(zones, name)
    return {} if home is None else home.rrsets.get(name, {})


def pointers(zones: Sequence[ImportedZone]) -> Iterator[tuple[Name, int, Name]]:
    """Yield the owner, type and target of each CNAME, NS, MX and SRV record."""
    return (
        (owner, rrtype, rdata[TARGET_OFFSETS[rrtype] :].lower())
        for zone in zones
        for owner, types in zone.rrsets.items()
        for rrtype, rrset in types.items()
        if rrtype in TARGET_OFFSETS
        for rdata in rrset.rdatas
    )


def is_usable_address(address: str) -> bool:
    """Return whether the configuration accepts an address for a node."""
    try:
        checked_address(address)
    except ValueError:
        return False
    return True


def addresses_in(types: Types) -> tuple[str, ...]:
    """Return the addresses of a name's A and AAAA records."""
    return tuple(
        str(ipaddress.ip_address(rdata))
        for rrtype in (A, AAAA)
        for rdata in (types[rrtype].rdatas if rrtype in types else ())
    )
