"""Keeps a hosted zone's records visible below a listed subdomain.

A listed domain is a zone of its own. So listing lists.shop.test would hide the records that the
hosted zone shop.test has at and below that name. Such a domain gets a *subdomain zone* instead:
those records, with its profile's records over them. The hosted zone itself does not change.
"""

from collections.abc import Iterable, Iterator, Set
from dataclasses import replace
from functools import cache, partial
from itertools import chain

from rrdns.dns.places import cut_above, redirection_above
from rrdns.features.hosted_zones.delegations import foreign_cuts, is_within, listed_within
from rrdns.features.hosted_zones.overlay import overlaid
from rrdns.features.hosted_zones.replacing import with_zones
from rrdns.features.hosted_zones.schema import MX_OF_APEX, NAMESERVERS, RECORDS
from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap, have_same_blocks
from rrdns.model.names import Name, Prefix, suffix_offsets, to_text
from rrdns.model.rrtypes import CNAME, A
from rrdns.model.settings import Config
from rrdns.model.zone_map import ZoneMap, changed_zones, own_zones, packed_zones
from rrdns.model.zones import HostedZoneInfo, Profile, Zone


def without_subdomain_zones(config: Config) -> Config:
    """Return a configuration with only the zones that its sources provide."""
    config = with_zones(config, {}, config.subdomain_zones)
    return replace(config, subdomain_zones={}, hiding_domains={})


def with_subdomain_zones(config: Config, before: Config | None = None) -> Config:
    """Add the subdomain zones to a configuration that has none, and note its `hiding_domains`.

    Those of `before`, the active configuration, are reused if their inputs have not changed.
    """
    domains = DomainMap.of(config.domains)
    if (
        before is None
        or before.profiles is not config.profiles
        or not have_same_blocks(before.domains, domains)
    ):
        parents = set(_enclosing(config, domains.parents()))
        cuts = {*foreign_cuts(config, apex) for apex in parents}
        hiding = _hiding(config, parents, listed_within(domains, cuts))
    else:
        names = [name for name, _, _ in differences(DomainMap.of(before.domains), domains)]
        apexes = changed_zones(without_subdomain_zones(before).zones, config.zones)
        above = (name[1 + name[0] :] for name in chain(names, apexes))
        parents = {*apexes, *_enclosing(config, above)}
        hiding = _still_hiding(config, before, parents, names, apexes)
        config = _with_unchanged(config, before, parents)
    found = [
        (zone, parent)
        for parent in parents
        if parent in config.zones
        for zone in _subdomain_zones(config, config.zones[parent])
    ]
    parent_of = {**config.subdomain_zones, **{zone.apex: parent for zone, parent in found}}
    config = with_zones(config, {zone.apex: zone for zone, _ in found})
    return replace(config, subdomain_zones=parent_of, hiding_domains=hiding)


def _hiding(config: Config, parents: Set[Name], names: Iterable[Name]) -> dict[Name, Name]:
    """Map those of `names` that hide a delegation in one of `parents` to that hosted zone."""
    cuts = cache(partial(foreign_cuts, config))
    return {
        name: apex
        for name in names
        for apex in _enclosing(config, [name])
        if apex in parents and name in config.domains and is_within(name, cuts(apex))
    }


def _still_hiding(
    config: Config, before: Config, parents: Set[Name], names: list[Name], apexes: list[Name]
) -> dict[Name, Name]:
    """Update `hiding_domains` after the domains `names` and the zones `apexes` have changed."""
    # Search all domains only below a new delegation, or one that a removed zone may have covered.
    tops = set[Name]()
    for apex in apexes:
        if cuts := foreign_cuts(config, apex):
            tops |= cuts - foreign_cuts(before, apex)
        elif apex not in config.zones:
            tops.update(*(foreign_cuts(config, each) for each in _enclosing(config, [apex])))
    old = before.hiding_domains
    found = listed_within(DomainMap.of(config.domains), tops)
    kept = {name: apex for name, apex in old.items() if apex not in parents}
    return kept | _hiding(config, parents, chain(names, found, old.keys() - kept.keys()))


def _enclosing(config: Config, names: Iterable[Name]) -> Iterator[Name]:
    """Yield the apex of the closest zone at or above each name."""
    for name in names:
        suffixes = (name[offset:] for offset in suffix_offsets(name))
        apex = next((each for each in suffixes if _is_source_zone(config, each)), None)
        if apex is not None:
            yield apex


def _is_source_zone(config: Config, name: Name) -> bool:
    return name in config.zones and name not in config.subdomain_zones


def _with_unchanged(config: Config, before: Config, changed: set[Name]) -> Config:
    """Copy the subdomain zones of `before`, except those of the `changed` hosted zones."""
    kept = {apex: at for apex, at in before.subdomain_zones.items() if at not in changed}
    if not kept:
        return config
    own, packed = own_zones(before.zones), packed_zones(before.zones)
    signed = {apex: own[apex] for apex in kept if apex in own}
    zones = ZoneMap(own_zones(config.zones), packed_zones(config.zones)).with_packed(
        {apex: packed[apex] for apex in kept if apex in packed}, (), signed
    )
    return replace(config, zones=zones, signed=config.signed.union(signed), subdomain_zones=kept)


def _subdomain_zones(config: Config, parent: Zone) -> Iterator[Zone]:
    contents = parent.contents
    for prefix in contents.prefixes if parent.hosted else ():
        profile = config.domains.get(prefix + parent.apex)
        if (
            profile is not None
            and prefix
            and next(_enclosing(config, [prefix + parent.apex])) == parent.apex
            # At and below a delegation, and below a DNAME, the zone has no records to hide.
            and cut_above(contents, prefix, A) is None
            and redirection_above(contents, prefix) is None
        ):
            yield _subdomain_zone(parent, prefix, config.profiles[profile.name])


def _subdomain_zone(parent: Zone, prefix: Prefix, profile: Profile) -> Zone:
    sets = {
        owner[:offset]: dict(types)
        for owner, types in parent.contents.rrsets.items()
        for offset in suffix_offsets(owner + b"\0")
        if owner[offset:] == prefix
    }
    # An apex cannot be an alias (RFC 1034, section 3.6.2), and the domain needs its MX records.
    sets.get(b"", {}).pop(CNAME, None)
    soa = replace(profile.contents.soa, serial=parent.contents.soa.serial)
    result = overlaid(sets, soa, profile.contents, (MX_OF_APEX, NAMESERVERS, RECORDS))
    contents = replace(result.contents, is_partial=parent.contents.is_partial)
    origin = f"the hosted zone {to_text(parent.apex)}"
    return Zone(
        prefix + parent.apex, contents, HostedZoneInfo(profile.name, origin, result.covered)
    )
