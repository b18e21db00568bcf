"""Somebody else's catalog zones (RFC 9432): their members, and which of two catalogs has one."""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from rrdns.features.primaries.versions import Version
from rrdns.features.secondaries.catalog import VERSION, ZONES
from rrdns.model.names import Name
from rrdns.model.rrtypes import PTR, TXT

# Version 1 is that of BIND before the RFC. Its members stand in the same place.
_VERSIONS: Final = ((b"\x012",), (b"\x011",))
_HANDED_OVER: Final = b"\x03coo"


class Listing(NamedTuple):
    """The members of a catalog, each with the label that is its own there.

    `heirs` has those that it hands over, each with the catalog that is to have it (section 4.3.1).
    """

    labels: Mapping[Name, bytes]
    heirs: Mapping[Name, Name]


NOTHING_LISTED: Final = Listing({}, {})


def listing_of(catalog: Version) -> Listing:
    """Return what a catalog lists; properties that are not known here change nothing.

    Raises ValueError for a catalog that is broken: it must change nothing (sections 4.2.1 and 4.3).
    """
    version = catalog.rrsets.get((VERSION, TXT))
    if version is None or version.rdatas not in _VERSIONS:
        raise ValueError('it is no catalog of version 2: version TXT "2" is missing')
    found: dict[Name, bytes] = {}
    handed: dict[bytes, Name] = {}
    for (owner, rrtype), rrset in catalog.rrsets.items():
        if rrtype != PTR or not owner.endswith(ZONES):
            continue
        label, rest = owner[: 1 + owner[0]], owner[1 + owner[0] :]
        if label == _HANDED_OVER and rest != ZONES:
            handed[rest] = rrset.rdatas[0].lower()
        if rest != ZONES:
            continue
        if len(rrset.rdatas) != 1:
            raise ValueError("a member of the catalog has several PTR records")
        name = rrset.rdatas[0].lower()
        if name in found:
            raise ValueError("the catalog has a member twice")
        found[name] = label
    members = found.items() if handed else ()
    return Listing(
        found, {name: handed[label + ZONES] for name, label in members if label + ZONES in handed}
    )


def divided(
    listings: Mapping[Name, Listing], members: Mapping[Name, Collection[Name]]
) -> Mapping[Name, Collection[Name]]:
    """Return the members of each catalog, so that one that several list belongs to one of them.

    That is the one that has it in `members`, until it drops it or hands it over; else the first.
    """
    found = {catalog: set(listing.labels) for catalog, listing in listings.items()}
    known: set[Name] = set()
    contested: set[Name] = set()
    for names in found.values():
        contested |= known & names
        known |= names
    for name in contested:
        keeper = _keeper(name, listings, members)
        for catalog, names in found.items():
            if catalog != keeper:
                names.discard(name)
    return found


def moved(
    lists: Mapping[Name, Collection[Name]], members: Mapping[Name, Collection[Name]]
) -> Mapping[Name, tuple[Name, Name]]:
    """Return the members that go from one catalog to another, each with these two.

    `lists` is what `divided` returned, `members` what the catalogs had before.
    """
    return {
        name: (old, new)
        for old in lists
        for new in lists
        if old != new
        for name in frozenset(members.get(old, ())).intersection(lists[new])
    }


def _keeper(
    name: Name, listings: Mapping[Name, Listing], members: Mapping[Name, Collection[Name]]
) -> Name:
    having = [catalog for catalog, listing in listings.items() if name in listing.labels]
    keeper = next((each for each in having if name in members.get(each, ())), having[0])
    # An heir may hand it on, and mistakes go round in a circle.
    for _ in having:
        heir = listings[keeper].heirs.get(name)
        if heir not in having:
            break
        keeper = heir
    return keeper
