"""Applies changed profile records to all loaded hosted zones, before any zone file is read."""

from collections.abc import Collection
from dataclasses import replace

from rrdns.features.whole_zones.model import PreviousLoad
from rrdns.features.whole_zones.packed_overlay import Change, Changes, change_of, under_changes
from rrdns.model.domains import have_same_blocks
from rrdns.model.errors import Severity
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.zone_map import ZoneMap, own_zones, packed_zones


def with_known_zones(
    config: Config, new: PreviousLoad, active_config: Config, old: PreviousLoad
) -> tuple[Config, PreviousLoad] | None:
    """Add the active hosted zones, with updated overlays, to a configuration read without them.

    `new` and `old` are the reload caches of `config` and of `active_config`.
    The returned cache omits the files whose zones need a rebuild. Returns None if more than the
    profiles' records changed.
    """
    changes = _changes(new, old)
    packed, from_files = packed_zones(active_config.zones), frozenset(old.apexes.values())
    if changes is None or any(apex in packed and apex in from_files for apex in config.zones):
        return None
    if not have_same_blocks(config.domains, active_config.domains) and any(
        apex in config.domains for apex in packed
    ):
        return None
    # Drop zones transferred from primaries: they are added back when the configuration is applied.
    packed = packed.changed({}, set().union(*packed.parts) - from_files)
    packed, left = under_changes(packed, changes, _zones_with_warnings(old))
    zones = ZoneMap(own_zones(config.zones), packed)
    rest = ((file, apex) for file, apex in old.apexes.items() if apex not in left)
    # Avoid the copy if possible: for 100,000 files it takes a tenth of this function's time.
    apexes = dict(rest) if left else old.apexes
    earlier = replace(new, zones=zones, apexes=apexes, warnings=old.warnings)
    return replace(config, zones=zones), earlier


def _changes(new: PreviousLoad, old: PreviousLoad) -> Changes | None:
    """Return the overlay changes by profile; None if there are none or a full reload is needed."""
    if new.patterns != old.patterns or new.terms == old.terms:
        return None
    found: dict[bytes, Change] = {}
    for profile, terms in new.terms.items():
        if terms != old.terms[profile]:
            change = change_of(old.covers[profile], new.covers[profile])
            if change is None:
                return None
            found[change.new.profile] = change
    return found


def _zones_with_warnings(earlier: PreviousLoad) -> Collection[Name]:
    """Return the apexes of the zones whose files had warnings or errors, not just INFO notes."""
    return {
        earlier.apexes[file]
        for file, problems in earlier.warnings.items()
        if file in earlier.apexes and any(each.severity is not Severity.INFO for each in problems)
    }
