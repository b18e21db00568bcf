"""Parses catalog zones from primaries (RFC 9432) and assigns each member to one catalog."""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from rrdns.features.primaries.versions import ZoneVersion
from rrdns.features.secondaries.catalog import VERSION, ZONES
from rrdns.model.names import Name
from rrdns.model.rrtypes import PTR, TXT

# Version 1 is BIND's format from before the RFC. It lists its members under the same names.
_VERSIONS: Final = ((b"\x012",), (b"\x011",))
_HANDED_OVER: Final = b"\x03coo"


class Listing(NamedTuple):
    """The parsed contents of a catalog zone.

    `labels` maps each member zone to its unique label in the catalog. `heirs` maps each member with
    a change-of-ownership property to the catalog that may take it over (RFC 9432, section 4.3.1).
    """

    labels: Mapping[Name, bytes]
    heirs: Mapping[Name, Name]


NOTHING_LISTED: Final = Listing({}, {})


def listing_of(catalog: ZoneVersion) -> Listing:
    """Parse a catalog zone, ignoring unknown properties.

    Raises ValueError for a broken catalog, which must not be applied (RFC 9432, sections 4.2.1 and
    4.3).
    """
    version = catalog.rrsets.get((VERSION, TXT))
    if version is None or version.rdatas not in _VERSIONS:
        raise ValueError(
            'the zone is not a version 2 catalog: the record `version TXT "2"` is missing'
        )
    labels: dict[Name, bytes] = {}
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
        if name in labels:
            raise ValueError("the catalog lists a member zone twice")
        labels[name] = label
    members = labels.items() if handed else ()
    return Listing(
        labels, {name: handed[label + ZONES] for name, label in members if label + ZONES in handed}
    )


def divided(
    listings: Mapping[Name, Listing], members: Mapping[Name, Collection[Name]]
) -> Mapping[Name, Collection[Name]]:
    """Return the members of each catalog, with every zone assigned to exactly one catalog.

    A zone that several catalogs list stays with its current catalog (see `members`) until that
    catalog drops it or hands it over. A new zone goes to the first catalog that lists it.
    """
    assigned = {catalog: set(listing.labels) for catalog, listing in listings.items()}
    seen: set[Name] = set()
    contested: set[Name] = set()
    for names in assigned.values():
        contested |= seen & names
        seen |= names
    for name in contested:
        owning_catalog = _owning_catalog(name, listings, members)
        for catalog, names in assigned.items():
            if catalog != owning_catalog:
                names.discard(name)
    return assigned


def moved(
    lists: Mapping[Name, Collection[Name]], members: Mapping[Name, Collection[Name]]
) -> Mapping[Name, tuple[Name, Name]]:
    """Return the zones that move between catalogs, each with its old and its new catalog.

    `lists` is the new assignment from `divided`, and `members` is the previous one.
    """
    return {
        name: (old, new)
        for old in lists
        for new in lists
        if old != new
        for name in frozenset(members.get(old, ())).intersection(lists[new])
    }


def _owning_catalog(
    name: Name, listings: Mapping[Name, Listing], members: Mapping[Name, Collection[Name]]
) -> Name:
    having = [catalog for catalog, listing in listings.items() if name in listing.labels]
    owning_catalog = next((each for each in having if name in members.get(each, ())), having[0])
    # Follow the chain of ownership changes. The loop is bounded, because misconfigured catalogs can
    # hand a zone to each other in a cycle.
    for _ in having:
        heir = listings[owning_catalog].heirs.get(name)
        if heir not in having:
            break
        owning_catalog = heir
    return owning_catalog
