"""New records of profiles in all whole zones at once, before anybody looks at the zones' files."""

from collections.abc import Collection
from dataclasses import replace

from rrdns.features.whole_zones.model import Earlier
from rrdns.features.whole_zones.packed_overlay import Change, Changes, change_of, under_changes
from rrdns.model.domains import have_same_blocks
from rrdns.model.errors import Severity
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.zone_map import ZoneMap, own_zones, packed_zones


def with_known_zones(
    config: Config, new: Earlier, in_force: Config, old: Earlier
) -> tuple[Config, Earlier] | None:
    """Return a configuration that was read without zone files, with the whole zones in force.

    `new` and `old` are what the next reading could go by, of this configuration and of the one in
    force. Returns that of the result, too: without the files whose zones have to be made anew. None
    if more has changed than the profiles' records.
    """
    changes = _changes(new, old)
    packed, from_files = packed_zones(in_force.zones), frozenset(old.apexes.values())
    if changes is None or any(apex in packed and apex in from_files for apex in config.zones):
        return None
    if not have_same_blocks(config.domains, in_force.domains) and any(
        apex in config.domains for apex in packed
    ):
        return None
    # Primaries give the others. So they are put in place with the next configuration.
    packed = packed.changed({}, set().union(*packed.parts) - from_files)
    packed, left = under_changes(packed, changes, _told(old))
    zones = ZoneMap(own_zones(config.zones), packed)
    rest = ((file, apex) for file, apex in old.apexes.items() if apex not in left)
    # To copy the names of a hundred thousand files takes a tenth of all this.
    apexes = dict(rest) if left else old.apexes
    earlier = replace(new, zones=zones, apexes=apexes, warnings=old.warnings)
    return replace(config, zones=zones), earlier


def _changes(new: Earlier, old: Earlier) -> Changes | None:
    """Return how the profiles changed; None if that is nothing or too much."""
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


def _told(earlier: Earlier) -> Collection[Name]:
    """Return the zones about which there was anything to tell but for records outside of them."""
    return {
        earlier.apexes[file]
        for file, told in earlier.warnings.items()
        if file in earlier.apexes and any(each.severity is not Severity.INFO for each in told)
    }
