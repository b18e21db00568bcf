"""Merges several lists of domains; if two lists have a domain, the first one decides its profile.

The order of the lists is that of the mapping.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple, TypeAlias

from rrdns.model.domain_changes import differences
from rrdns.model.domains import NO_DOMAINS, DomainMap, newer_domains
from rrdns.model.names import Name
from rrdns.model.zones import Profile

# The domains of each source by its name.
Lists: TypeAlias = Mapping[str, DomainMap]


class Claim(NamedTuple):
    """The source that decides about a domain, and the domain's profile there."""

    source: str
    profile: Profile


def claim(lists: Lists, name: Name) -> Claim | None:
    """Return the source and profile of a name, None if it is not a domain."""
    for source, domains in lists.items():
        profile = domains.get(name)
        if profile is not None:
            return Claim(source, profile)
    return None


def contested(lists: Lists, source: str, domains: DomainMap) -> Iterator[tuple[Name, Claim]]:
    """Yield domains of a source's list that a source before it has with another profile."""
    for other, before in lists.items():
        if other == source:
            return
        fewer, more = sorted((before, domains), key=len)
        for name in fewer:
            found = claim(lists, name) if name in more else None
            if found and found.source == other and found.profile.name != domains[name].name:
                yield name, found


def merged(lists: Lists) -> DomainMap:
    """Return the domains of all lists; a single list with domains is returned itself."""
    largest = max(lists, key=lambda source: len(lists[source]), default=None)
    if largest is None:
        return NO_DOMAINS
    others = (name for source, domains in lists.items() if source != largest for name in domains)
    return updated(lists, lists[largest], others)


def followed(domains: DomainMap, old: Lists, new: Lists) -> DomainMap:
    """Return the domains of the lists `new`, where `domains` are those of `old`.

    This costs what differs; a source's lists that share their blocks are quickly compared.
    """
    if [source for source in old if source in new] != [source for source in new if source in old]:
        return merged(new)
    names: set[Name] = set()
    for source in {**old, **new}:
        before, now = old.get(source, NO_DOMAINS), new.get(source, NO_DOMAINS)
        for name, _, _ in differences(before, now):
            names.add(name)
            if not domains.has_space(len(names)):
                return merged(new)
    return updated(new, domains, names)


def updated(lists: Lists, domains: DomainMap, names: Iterable[Name]) -> DomainMap:
    """Return `domains` after some names were added, removed or changed in the lists."""
    put: dict[Name, Profile] = {}
    drop: list[Name] = []
    for name in names:
        found, before = claim(lists, name), domains.get(name)
        if found is None:
            if before is not None:
                drop.append(name)
        elif before is None or found.profile.name != before.name:
            put[name] = found.profile
    return domains.changed(put, drop) if put or drop else domains


def fitted(domains: DomainMap, profiles: Mapping[str, Profile], taken: Iterable[Name]) -> DomainMap:
    """Return the domains of a list that are valid with another configuration.

    Domains without a profile there, and names that are `taken`, are left out.
    """
    drop = [name for name in taken if name in domains]
    newer = {profile.name for profile in newer_domains(domains).values() if profile is not None}
    if not profiles.keys() >= newer.union(profile.name for profile in domains.profiles):
        drop += [name for name, profile in domains.items() if profile.name not in profiles]
        # A map that shares its blocks would go on naming the profile.
        domains = domains.changed({}, drop).settled()
    elif drop:
        domains = domains.changed({}, drop)
    return domains.with_profiles(profiles)
