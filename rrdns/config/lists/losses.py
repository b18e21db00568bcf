"""Finds the losses of zones and domains for which a new configuration is refused.

Each domain file has already been compared with its last good version (`shrinking.py`). The rules
here cover what the configuration itself takes away, for example because it is truncated, names a
wrong address, or renames a profile.
"""

from collections import Counter
from collections.abc import Collection, Container, Iterator, Sequence
from dataclasses import dataclass
from pathlib import PurePath

from rrdns.config.lists.served import Served
from rrdns.config.lists.shrinking import is_much, why_held_back
from rrdns.model.domain_changes import differences
from rrdns.model.domains import NO_DOMAINS, DomainMap
from rrdns.model.errors import Problem
from rrdns.model.settings import Config
from rrdns.model.sources import API
from rrdns.model.zone_map import origins, other_names


@dataclass(frozen=True, slots=True)
class _AnyOf:
    """The union of some sets of names, without a copy."""

    parts: Sequence[Container[object]]

    def __contains__(self, name: object) -> bool:
        return any(name in part for part in self.parts)


def losses(before: Served, after: Served, accepted: Collection[str] = ()) -> list[Problem]:
    """Return a problem for each loss that needs the operator's approval.

    `accepted` names the domain files whose losses the operator has approved.
    """
    waiting = _new_and_empty(before, after)
    gone = {
        source: _gone_by_profile(before.lists[source], after, source)
        for source in before.lists
        if source not in accepted
    }
    texts = list(_totals(before, after.config, accepted)) or [
        *_of_lists(before, after, gone, is_waiting=bool(waiting)),
        *_of_hosted_zones(before, after, is_waiting=bool(waiting)),
    ]
    if waiting:
        texts = [f"{text}, and {' and '.join(waiting)} gave no domains" for text in texts]
    texts += (
        f"profiles: {count} of the domains of {source.name} still use the profile {profile}, which"
        " is gone: give them another profile first"
        for source in after.config.sources.others
        for profile, count in gone.get(source.name, Counter()).items()
        if profile not in after.config.profiles
    )
    hint = "if that is intended, run: rrdns reload --accept"
    return [Problem(after.config.path, 1, 1, "", f"{text}; {hint}") for text in texts]


def _totals(before: Served, new: Config, accepted: Collection[str]) -> Iterator[str]:
    old, max_shrink = before.config, new.sources.max_shrink
    gone = sum(apex in old.zones for apex in other_names(old.zones, new.zones))
    if old.zones and (not new.zones or is_much(gone, len(old.zones), max_shrink)):
        yield f"zones: {gone} of {len(old.zones)} zones are gone"
    if any(old.whole_zones()) and not any(new.whole_zones()):
        yield "zone_files: all hosted zones are gone"
    excused = _AnyOf((new.zones, *(before.lists.get(name, NO_DOMAINS) for name in accepted)))
    lists = DomainMap.of(old.domains), DomainMap.of(new.domains)
    if why := why_held_back(*lists, max_shrink, excused):
        yield f"domains: {why}"


def _new_and_empty(before: Served, after: Served) -> list[str]:
    """Return the new sources without domains; each may be a removed one under a wrong address."""
    had, has = _sizes(before), _sizes(after)
    return [source for source, size in has.items() if not size and source not in {*had, API}]


def _sizes(served: Served) -> dict[str, int]:
    """Return the number of domains of each source; 1 for a source of transfers that has any."""
    config = served.config
    return (
        {source: len(domains) for source, domains in served.lists.items()}
        | {pattern: state.domains for pattern, state in served.zone_files.items()}
        | {feed.name: int(feed.name not in config.unloaded) for feed in config.intake.feeds}
    )


def _gone_by_profile(old: DomainMap, after: Served, source: str) -> Counter[str]:
    """Count a source's domains that are no longer served at all, by their former profile."""
    config, new = after.config, after.lists.get(source, NO_DOMAINS)
    return Counter(
        profile.name
        for name, profile, now in differences(old, new)
        if profile and not now and name not in config.domains and name not in config.zones
    )


def _of_lists(
    before: Served, after: Served, gone: dict[str, Counter[str]], *, is_waiting: bool
) -> Iterator[str]:
    for source, profiles in gone.items():
        count, size = profiles.total(), len(before.lists[source])
        is_replaced = is_waiting and source not in after.lists
        if is_much(count, size, after.config.sources.max_shrink) or (count and is_replaced):
            yield f"domains: {count} of the {size} domains of {source} are gone"


def _of_hosted_zones(before: Served, after: Served, *, is_waiting: bool) -> Iterator[str]:
    old, new = before.config, after.config
    zones = (old.zones.get(apex) for apex in other_names(old.zones, new.zones))
    gone = Counter(_source_of(zone.whole.file, before) for zone in zones if zone and zone.whole)
    now = _sizes(after)
    sizes = {pattern: state.domains for pattern, state in before.zone_files.items()}
    if not sizes.keys() >= gone.keys():
        sizes |= Counter(origin for _, (_, origin) in origins(old.zones))
    for source, count in gone.items():
        size = sizes[source]
        is_emptied = not now[source] if source in now else is_waiting
        if is_emptied or is_much(count, size, new.sources.max_shrink):
            yield f"zones: {count} of the {size} hosted zones of {source} are gone"


def _source_of(origin: str, served: Served) -> str:
    """Return the pattern that matches a zone's file; a source of transfers is its own origin."""
    directory = PurePath(served.config.path).parent
    patterns = (each for each in served.zone_files if PurePath(origin).match(f"{directory / each}"))
    return next(patterns, origin)
