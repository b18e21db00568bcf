"""Returns copies of a configuration with some hosted zones replaced."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.zone_map import ZoneMap, origins, own_zones, packed_zones
from rrdns.model.zones import Zone


def with_zones(config: Config, put: Mapping[Name, Zone], drop: Collection[Name] = ()) -> Config:
    """Return a configuration with the hosted zones of `put` set and those of `drop` removed.

    The cost depends on the number of changed zones, not on the total.
    """
    if not put and not drop:
        return config
    signed = config.signed.difference(drop) | {
        apex
        for apex, zone in put.items()
        if zone.hosted is not None and zone.hosted.profile in config.signed
    }
    zones = ZoneMap(own_zones(config.zones), packed_zones(config.zones))
    return replace(config, zones=zones.changed(put, drop, signed), signed=signed)


def with_packed(config: Config, packed_by_apex: Mapping[Name, bytes]) -> Config:
    """Return a configuration with some unsigned hosted zones replaced by these packed versions."""
    zones = ZoneMap(own_zones(config.zones), packed_zones(config.zones))
    return replace(config, zones=zones.with_packed(packed_by_apex, (), {}))


def with_last_good(
    config: Config, before: Config, broken: Collection[str], named: Collection[Name] = ()
) -> Config:
    """Return a configuration in which the zones of `broken` files keep their last good version.

    `named` are the domains in the configuration file itself, which cannot be hosted zones too.
    """
    stay = {
        apex: before.zones[apex]
        for apex, (profile, file) in origins(before.zones)
        if file in broken
        and profile in config.profiles
        and apex not in named
        and _is_free(config.zones.get(apex), broken)
    }
    if not stay:
        return config
    signed = config.signed | (before.signed & stay.keys())
    return with_zones(replace(config, signed=signed), stay)


def _is_free(zone: Zone | None, broken: Collection[str]) -> bool:
    return zone is None or (zone.hosted is not None and zone.hosted.file in broken)
