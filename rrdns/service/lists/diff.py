"""Finds the domains that were added, removed or given another profile, by their source."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import chain, islice

from rrdns.config.lists.claims import claim, contested
from rrdns.config.lists.domain_set import CONFIGURATION
from rrdns.config.lists.served import Served
from rrdns.model.abridged import some_domains
from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap, have_same_blocks, newer_domains
from rrdns.model.names import Name
from rrdns.model.packed_zones import origin_of
from rrdns.model.settings import Config
from rrdns.model.shards import differing
from rrdns.model.zone_map import changed_zones, other_names, packed_zones

# The source name that is shown for domains whose hosted zone is loaded from a zone file.
ZONE_FILES = "zone_files"
# This covers every loss that a list of 100,000 domains can have without being held back.
MAX_NAMES = 10_000
_FEW = 100


@dataclass(slots=True)
class Names:
    """Counts domains, and keeps the first MAX_NAMES of them."""

    count: int = 0
    first: list[Name] = field(default_factory=list)

    def note(self, name: Name) -> None:
        """Count one domain."""
        self.count += 1
        if self.count <= MAX_NAMES:
            self.first.append(name)

    def extend(self, more: Names) -> None:
        """Count those of `more` too."""
        self.count += more.count
        self.first += more.first[: MAX_NAMES - len(self.first)]


@dataclass(slots=True)
class Diff:
    """The domains that one source has added, removed, or given another profile.

    `profiles` has the new profile of each name in `reassigned.first`.
    """

    added: Names = field(default_factory=Names)
    removed: Names = field(default_factory=Names)
    reassigned: Names = field(default_factory=Names)
    profiles: list[str] = field(default_factory=list)

    def note_profile(self, name: Name, profile: str) -> None:
        """Count a domain that got another profile."""
        self.reassigned.note(name)
        if len(self.profiles) < MAX_NAMES:
            self.profiles.append(profile)

    def extend(self, more: Diff) -> None:
        """Count the changes of `more` too."""
        self.added.extend(more.added)
        self.removed.extend(more.removed)
        self.reassigned.extend(more.reassigned)
        self.profiles += more.profiles[: MAX_NAMES - len(self.profiles)]

    def __str__(self) -> str:
        kinds = {
            "added": self.added,
            "removed": self.removed,
            "with another profile": self.reassigned,
        }
        return ", ".join(
            f"{names.count} {done} ({some_domains(names.first, names.count)})"
            for done, names in kinds.items()
            if names.count
        )


def diff(old: Served, new: Served) -> dict[str, Diff]:
    """Compare what is served, at a cost that depends on the number of changes.

    A name is served if it is a listed domain or a zone. So one that only moves to another source
    is not reported.
    """
    found: defaultdict[str, Diff] = defaultdict(Diff)
    before, after = old.config, new.config
    apexes = set(other_names(before.zones, after.zones))
    _note_profiles(found, changed_zones(before.zones, after.zones), old, new)
    changed = [each for each in new.lists if new.lists[each] is not old.lists.get(each)]
    is_one_list = len(changed) == 1 and not apexes and old.lists.keys() == new.lists.keys()
    if is_one_list and not old.lists[changed[0]]:
        _note_first_list(found, changed[0], old, new)
        return dict(found)
    for name, had, has in differences(DomainMap.of(before.domains), DomainMap.of(after.domains)):
        if name in apexes or name in after.zones:
            continue
        if had is None:
            found[_list_of(name, new)].added.note(name)
        elif has is None:
            found[_list_of(name, old)].removed.note(name)
        else:
            found[_list_of(name, new)].note_profile(name, has.name)
    for name in apexes:
        if name in after.zones and name not in before.domains:
            found[_source_of_zone(name, new)].added.note(name)
        elif name in before.zones and name not in after.domains:
            found[_source_of_zone(name, old)].removed.note(name)
    return dict(found)


def _note_first_list(found: defaultdict[str, Diff], source: str, old: Served, new: Served) -> None:
    """Count the domains that a list's first content changes, without a lookup for each."""
    had, has, zones = old.config.domains, new.config.domains, new.config.zones
    listed = new.lists[source]
    if count := len(has) - len(had) - sum(apex in has and apex not in had for apex in zones):
        names = (name for name in listed if name not in had and name not in zones)
        found[source].added = Names(count, [*islice(names, MAX_NAMES)])
    # It can overrule only a later list, for a domain that was served already.
    if count < len(listed) and len(new.config.profiles) > 1:
        later = [*new.lists][[*new.lists].index(source) + 1 :]
        rivals = (contested({source: listed}, other, new.lists[other]) for other in later)
        overruled = {name for name, _ in chain.from_iterable(rivals) if name not in zones}
        _note_profiles(found, overruled, old, new)


def _note_profiles(
    found: defaultdict[str, Diff], names: Iterable[Name], old: Served, new: Served
) -> None:
    """Count those of `names` that stay served, but with another profile."""
    for name in names:
        had = profile_name(old.config, name)
        if had and (has := profile_name(new.config, name)) and has != had:
            source_of = _source_of_zone if name in new.config.zones else _list_of
            found[source_of(name, new)].note_profile(name, has)


def profile_name(config: Config, name: Name) -> str | None:
    """Return the name of a served domain's profile, without unpacking its hosted zone."""
    if (packed := packed_zones(config.zones).get(name)) is not None:
        return origin_of(packed)[0]
    profile = config.profile_of(name)
    return None if profile is None else profile.name


def removed_names(old: Served, new: Served) -> dict[str, list[Name]]:
    """Return all names that are no longer listed, or no longer zones, by their former source."""
    found: defaultdict[str, list[Name]] = defaultdict(list)
    before, after = old.config, new.config
    for apex in other_names(before.zones, after.zones):
        if apex in before.zones:
            found[_source_of_zone(apex, old)].append(apex)
    for name, _, has in differences(DomainMap.of(before.domains), DomainMap.of(after.domains)):
        if has is None:
            found[_list_of(name, old)].append(name)
    return dict(found)


def is_small_change(old: Served, new: Served) -> bool:
    """Return whether `diff` has so little to do that starting a thread would cost more."""
    before, after = old.config, new.config
    return (
        have_same_blocks(before.domains, after.domains)
        and len(before.zones) == len(after.zones)
        and len(changed_zones(before.zones, after.zones)) <= _FEW
        and len(differing(newer_domains(before.domains), newer_domains(after.domains))) <= _FEW
    )


def _list_of(name: Name, served: Served) -> str:
    found = claim(served.lists, name)
    return CONFIGURATION if found is None else found.source


def _source_of_zone(apex: Name, served: Served) -> str:
    config = served.config
    hosted = config.zones[apex].hosted
    if hosted is None or apex in config.subdomain_zones:
        return _list_of(apex, served)
    is_transferred = any(feed.name == hosted.file for feed in config.intake.feeds)
    return hosted.file if is_transferred else ZONE_FILES
