"""Finds the listed domains at or below a hosted zone's delegation to other name servers.

Such a domain hides the delegation. It stays served, because the delegation may be stale, and a
referral would then stop its mail.
"""

from collections.abc import Iterator, Mapping, Set

from rrdns.dns.places import cut_above
from rrdns.model.abridged import abridged
from rrdns.model.domains import DomainMap
from rrdns.model.names import Name, suffix_offsets, to_bare_text
from rrdns.model.rrtypes import NS, A
from rrdns.model.settings import Config

_SHOWN = 5


def foreign_cuts(config: Config, apex: Name) -> set[Name]:
    """Return the names that a hosted zone delegates to other name servers than ours."""
    zone = config.zones.get(apex)
    if zone is None or zone.hosted is None or not zone.contents.cuts:
        return set()
    contents = zone.contents
    profiles = (profile.contents.nameservers for profile in config.profiles.values())
    ours = set(contents.nameservers).union(*profiles)
    return {
        cut + apex
        for cut in contents.cuts
        if cut_above(contents, cut, A) == cut
        and not ours.issuperset(name.lower() for name in contents.rrsets[cut][NS].rdatas)
    }


def is_within(name: Name, tops: Set[Name]) -> bool:
    """Return whether a name is at or below one of `tops`."""
    return any(name[offset:] in tops for offset in suffix_offsets(name))


def listed_within(domains: DomainMap, tops: Set[Name]) -> Iterator[Name]:
    """Yield the domains at or below `tops`; unless that is empty, this visits all domains."""
    yield from (name for name in tops if name in domains)
    if parents := tops and {name for name in domains.parents() if is_within(name, tops)}:
        yield from (name for name in domains if name[1 + name[0] :] in parents)


def warning(hiding: Mapping[Name, Name]) -> str:
    """Describe the domains that hide a delegation; `hiding` maps each to its hosted zone."""
    names = [f"{to_bare_text(name)} (in {to_bare_text(at)})" for name, at in hiding.items()]
    return (
        "a listed domain hides its hosted zone's delegation to other name servers:"
        f" {abridged(sorted(names), _SHOWN)}; remove the domain from its list, or those NS and DS"
        " records from the zone"
    )
