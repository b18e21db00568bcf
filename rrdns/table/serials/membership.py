"""Which zones and domains a new configuration adds, removes or moves to another profile.

A secondary accepts only a newer serial for a name. So a name that moves between zones and
profiles, or that returns, needs a serial above the last one that was served for it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap
from rrdns.model.names import ROOT, Name
from rrdns.model.serials import at_time, is_newer
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import other_names, packed_zones
from rrdns.model.zones import Contents, Profile
from rrdns.table.serials.numbering import changed, lower_bound_of

# The last serial is remembered individually for at most this many removed names.
MAX_GONE = 20_000

# Name -> the last serial served for it. The entry for ROOT covers all forgotten names.
Lasts = Mapping[Name, int]


@dataclass(frozen=True, slots=True)
class Membership:
    """The names that a configuration adds and removes, and the serials that must be exceeded.

    `zones` and `profiles` map each zone or profile to the highest serial previously served for any
    name that it now serves. `gone` has the last serials of names that are no longer served.
    """

    added: tuple[Name, ...] = ()
    removed: tuple[Name, ...] = ()
    zones: Lasts = field(default_factory=dict)
    profiles: Mapping[str, int] = field(default_factory=dict)
    gone: Lasts = field(default_factory=dict)


def membership(served: Snapshot, config: Config, gone: Lasts) -> Membership:
    """Compare `config` with the served snapshot; this is cheap if no domain changed.

    `gone` has the last serials of names that were removed earlier.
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
            earlier = gone.get(name, others)
            if earlier is not None:
                lasts[name] = earlier
    for name, before, now in differences(old, new):
        # A zone hides a listed domain of the same name.
        if name in zones or name in config.zones:
            continue
        if now is None:
            went[name] = _last(served, name, served.domains[name].contents)
        elif before is not None:
            step_over(now, _last(served, name, before.contents))
        else:
            # Keep this branch cheap: it may run for a million new domains.
            added.append(name)
            earlier = gone.get(name, others)
            if earlier is not None:
                step_over(now, earlier)
    if gone and (back := gone.keys() & added):
        gone = {name: last for name, last in gone.items() if name not in back}
    return Membership(
        tuple(added), tuple(went), lasts, profiles, _bounded({**gone, **went}) if went else gone
    )


def since_start(config: Config, known: Lasts, gone: Lasts, listed: int | None) -> Membership:
    """Compare the configuration at startup with the serials saved by the previous run.

    `known` has the saved serials of zones, and `gone` those of removed names. `listed` is the
    highest serial that filtered domains had, since an unknown zone may have been one of them; it is
    None if transfers were not enabled.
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
    """Return `change` extended so that new serials exceed those that secondaries hold.

    `held` has the serials to exceed by zone or domain, and `stale` has them by profile.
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
    """Return the serial that secondaries were last given for a zone or domain."""
    serial = contents.soa.serial
    holder = apex if apex in served.zones else served.domains[apex].name
    signed = served.signed.get(holder)
    since = 0 if signed is None else at_time(signed.signer.since(apex), lower_bound_of(contents))
    return since if signed is not None and is_newer(since, serial) else serial


def _bounded(gone: dict[Name, int]) -> Lasts:
    """Trim `gone` to its limit; the highest serial of the dropped names is kept under ROOT."""
    for name in list(gone)[: max(len(gone) - MAX_GONE, 0)]:
        last = gone.pop(name)
        if ROOT not in gone or is_newer(last, gone[ROOT]):
            gone[ROOT] = last
    return gone


def overtaken(
    profiles: Mapping[str, Profile], lasts: Mapping[str, int], unix_now: int
) -> Mapping[str, Profile]:
    """Return the profiles, with each serial raised above its entry in `lasts` if needed.

    All domains of a profile share its serial. When a domain with a higher serial joins the profile,
    the shared serial must rise, or that domain's serial would go backwards.
    """
    updated = dict(profiles)
    for name, last in lasts.items():
        contents = updated[name].contents
        if not is_newer(contents.soa.serial, last):
            updated[name] = Profile(name, changed(contents, last, unix_now))
    return updated
