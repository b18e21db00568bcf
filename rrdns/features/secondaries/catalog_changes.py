"""How a new configuration's zones and domains differ from those that are served, as lists of names.

From that follow the catalog's next serial, and the serials of names that somebody else answers now:
a secondary knows a name, not whose it is here, and takes only what is newer.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from rrdns.features.secondaries import catalog
from rrdns.features.secondaries.differences import followed
from rrdns.features.secondaries.model import NO_CHANGES, Catalog, Change, Journal, Listing
from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap
from rrdns.model.names import ROOT, Name
from rrdns.model.serials import at_time, following, is_newer
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import other_names, packed_zones
from rrdns.model.zones import Contents, Profile
from rrdns.table.serials.numbering import changed, floor_of

# Of names that are gone, the serials of this many are known one by one.
MOST_GONE = 20_000

# A name -> the serial that was served of it last; ROOT has that of all names that are not known.
Lasts = Mapping[Name, int]


@dataclass(frozen=True, slots=True)
class Membership:
    """Zones and domains that came and went.

    `zones` and `profiles` (by their names) have the newest serial that was served before of a name
    that they answer now. `gone` has those of names that nobody answers any more.
    """

    added: tuple[Name, ...] = ()
    removed: tuple[Name, ...] = ()
    zones: Lasts = field(default_factory=dict)
    profiles: Mapping[str, int] = field(default_factory=dict)
    gone: Lasts = field(default_factory=dict)


def membership(served: Snapshot, config: Config, gone: Lasts) -> Membership:
    """Return what a configuration changes; with the same domains it costs nothing.

    `gone` has the names that were served some time.
    """
    old, new = DomainMap.of(served.domains), DomainMap.of(config.domains)
    added, lasts = [], {}
    went: dict[Name, int] = {}
    profiles: dict[str, int] = {}
    others = gone.get(ROOT)

    def step_over(profile: Profile, last: int) -> None:
        if is_newer(last, profiles.get(profile.name, last - 1)):
            profiles[profile.name] = last

    zones = dict.fromkeys(other_names(served.zones, config.zones))
    for name in zones:
        before, now = old.get(name), new.get(name)
        if name not in config.zones:
            last = _last(served, name, served.zones[name].contents)
            if now is None:
                went[name] = last
            else:
                step_over(now, last)
        elif before is not None:
            lasts[name] = _last(served, name, before.contents)
        else:
            added.append(name)
            found = gone.get(name, others)
            if found is not None:
                lasts[name] = found
    # Only a catalog of others can have a zone for a domain that is on a list, too.
    may_be_both = any(feed.catalog is not None for feed in config.intake.feeds)
    for name, before, now in differences(old, new):
        if name in zones or (may_be_both and name in config.zones):
            continue
        if now is None:
            went[name] = _last(served, name, served.domains[name].contents)
        elif before is not None:
            step_over(now, _last(served, name, before.contents))
        else:
            # Of a million new domains, each costs only this.
            added.append(name)
            found = gone.get(name, others)
            if found is not None:
                step_over(now, found)
    if gone and (back := gone.keys() & added):
        gone = {name: last for name, last in gone.items() if name not in back}
    return Membership(
        tuple(added), tuple(went), lasts, profiles, _bounded({**gone, **went}) if went else gone
    )


def since_start(config: Config, known: Lasts, gone: Lasts, listed: int | None) -> Membership:
    """Return what a configuration changes after a start.

    `known` has the serials of the zones from before it. `listed` is the newest serial that domains
    had: a zone that is not known may have been one of them. None if nobody could transfer any.
    """
    had = {**gone, **{name: last for name, last in known.items() if name not in config.zones}}
    zones: dict[Name, int] = {}
    profiles: dict[str, int] = {}
    for name, last in had.items():
        profile = config.domains.get(name)
        if profile is not None and is_newer(last, profiles.get(profile.name, last - 1)):
            profiles[profile.name] = last
    if listed is not None:
        new = (name for name in packed_zones(config.zones) if name not in known)
        zones = {name: had.get(name, listed) for name in new}
    left = {name: last for name, last in had.items() if not _is_answered(config, name)}
    return Membership(zones=zones, profiles=profiles, gone=_bounded(left))


def with_held(
    change: Membership, config: Config, held: Lasts, stale: Mapping[str, int]
) -> Membership:
    """Return a change that also steps over the serials that secondaries have.

    `stale` has those of profiles that need newer ones.
    """
    if not held and not stale:
        return change
    zones = {name: last for name, last in held.items() if name in config.zones}
    profiles = {**change.profiles}
    for holder, last in stale.items():
        if holder in config.profiles and is_newer(last, profiles.get(holder, last - 1)):
            profiles[holder] = last
    for name, last in held.items():
        profile = None if name in zones else config.domains.get(name)
        if profile is not None and is_newer(last, profiles.get(profile.name, last - 1)):
            profiles[profile.name] = last
    return replace(change, zones={**change.zones, **zones}, profiles=profiles)


def _is_answered(config: Config, name: Name) -> bool:
    return name in config.zones or name in config.domains


def _last(served: Snapshot, apex: Name, contents: Contents) -> int:
    """Return the serial that secondaries were given of a name."""
    serial = contents.soa.serial
    holder = apex if apex in served.zones else served.domains[apex].name
    signed = served.signed.get(holder)
    since = 0 if signed is None else at_time(signed.signer.since(apex), floor_of(contents))
    return since if signed is not None and is_newer(since, serial) else serial


def _bounded(gone: dict[Name, int]) -> Lasts:
    """Forget the oldest names, but not the newest serial of them."""
    for name in list(gone)[: max(len(gone) - MOST_GONE, 0)]:
        last = gone.pop(name)
        if ROOT not in gone or is_newer(last, gone[ROOT]):
            gone[ROOT] = last
    return gone


def overtaken(
    profiles: Mapping[str, Profile], lasts: Mapping[str, int], unix_now: int
) -> Mapping[str, Profile]:
    """Return profiles with serials that are newer than those that their new domains had before.

    All domains of a profile share its serial. So one that comes from elsewhere moves the serial of
    all, where it would go back otherwise.
    """
    found = dict(profiles)
    for name, last in lasts.items():
        contents = found[name].contents
        if not is_newer(contents.soa.serial, last):
            found[name] = Profile(name, changed(contents, last, unix_now))
    return found


# --- the catalog ------------------------------------------------------------------------------


def first_listing(
    config: Config,
    wanted: Catalog,
    known: tuple[int, int] | None,
    unix_now: int,
    *,
    journal: Journal = NO_CHANGES,
    in_doubt: bool,
) -> Listing:
    """Return the catalog at a start; `known` are its serial and fingerprint from before."""
    fingerprint = catalog.fingerprint(wanted, catalog.listed(config.zones, config.domains))
    serial = 0 if known is None else known[0]
    if known is None or known[1] != fingerprint or in_doubt:
        serial = following(serial, unix_now)
    return Listing(wanted, serial, fingerprint, journal)


def next_listing(
    old: Listing, change: Membership, unix_now: int, held: int | None = None
) -> Listing:
    """Return the catalog after a change of its members; the same one without any.

    `held` is a serial that a secondary has, and that is to be stepped over.
    """
    if not change.added and not change.removed and held is None:
        return old
    last = old.serial if held is None or is_newer(old.serial, held) else held
    serial = following(last, unix_now)
    fingerprint = old.fingerprint + catalog.weight(change.added) - catalog.weight(change.removed)
    entry = Change(
        catalog.soa(old.serial).rdatas[0],
        catalog.soa(serial).rdatas[0],
        tuple(row for name in change.removed for row in catalog.member(name, old.catalog.group)),
        tuple(row for name in change.added for row in catalog.member(name, old.catalog.group)),
    )
    return Listing(old.catalog, serial, fingerprint, followed(old.journal, entry))
