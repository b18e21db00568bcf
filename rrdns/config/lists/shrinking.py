"""Detects lists of domains that became much shorter, probably because an export failed.

Such a list is held back: the last good one stays in force until an operator accepts the new one.
"""

from collections.abc import Container
from dataclasses import dataclass
from typing import TypeAlias

from rrdns.config.lists.domains import as_lines, count_lines, parse_domain_file
from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap, DomainMapBuilder
from rrdns.model.errors import Problem
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.zone_map import count_whole, other_names
from rrdns.model.zones import Contents, Profile, Soa

# What a source had when all was well: as it is in force, or a domain a line.
LastList: TypeAlias = DomainMap | bytes

# This number of domains may always disappear: a person can have removed them.
_FEW = 20
# A profile for lists whose names alone matter.
_ANY = Profile("", Contents(Soa(b"\0", b"\0", False, 0, 0, 0, 0, 0, 0), {}))


@dataclass(frozen=True, slots=True)
class Held:
    """A list that is held back: the reason, and the last good list that is used instead."""

    why: str
    last: LastList

    def text(self) -> bytes:
        """Return the last good list, with one domain on each line."""
        return self.last if isinstance(self.last, bytes) else b"".join(as_lines(self.last))

    def problem(self, file: str) -> Problem:
        """Return the problem to report."""
        message = (
            f"held back: {self.why}, and the last good list stays in force; mend the file, or take"
            " it as it is: rrdns reload --accept"
        )
        return Problem(file, 1, 1, "", message)


@dataclass(frozen=True, slots=True)
class Counts:
    """What a configuration has with its files: zones, the whole ones among them, and domains."""

    zones: int
    whole_zones: int
    domains: int

    @classmethod
    def of(cls, config: Config) -> "Counts":
        """Count what a configuration has."""
        return cls(len(config.zones), count_whole(config.zones), len(config.domains))

    def may_have_lost(self, now: "Counts", max_shrink: int) -> bool:
        """Return whether `lost` could find something between this one and the present one."""
        pairs = (
            (self.zones, now.zones),
            (self.whole_zones, now.whole_zones),
            (self.domains, now.domains),
        )
        return any(
            (old > 0 and not new) or _is_much(old - new, old, max_shrink) for old, new in pairs
        )


def why_held_back(
    last: LastList, new: DomainMap, max_shrink: int, zones: Container[Name] = ()
) -> str | None:
    """Return the reason why `new` may not replace the last good list, None if it may.

    It must not where it is empty, or lacks more than 20 of the domains and more than `max_shrink`
    percent of them. Domains that have become `zones` are not gone.
    """
    old = _names(last) if isinstance(last, bytes) else last
    if not old or old is new:
        return None
    names = (name for name, _, now in differences(old, new) if now is None) if new else iter(old)
    gone = sum(name not in zones for name in names)
    if not (_is_much(gone, len(old), max_shrink) or (gone and not new)):
        return None
    if gone == len(old) and not new:
        return f"all {gone} domains are gone"
    return f"{gone} of {len(old)} domains are gone"


def lost(before: Config, after: Config) -> list[Problem]:
    """Return the reasons why a configuration may not replace another one, none if it may.

    What its lists lost was looked at already, each for itself: here are zones, and names of the
    configuration, which may have been cut off.
    """
    most = after.sources.max_shrink
    gone = sum(apex in before.zones for apex in other_names(before.zones, after.zones))
    found = []
    if before.zones and (not after.zones or _is_much(gone, len(before.zones), most)):
        found.append(f"zones: {gone} of {len(before.zones)} zones are gone")
    if any(before.whole_zones()) and not any(after.whole_zones()):
        found.append("zone_files: all whole zones are gone")
    lists = DomainMap.of(before.domains), DomainMap.of(after.domains)
    if why := why_held_back(*lists, most, after.zones):
        found.append(f"domains: {why}")
    hint = "if that is meant, say so: rrdns reload --accept"
    return [Problem(after.path, 1, 1, "", f"{each}; {hint}") for each in found]


def _is_much(lost: int, total: int, max_shrink: int) -> bool:
    return lost > _FEW and lost * 100 > total * max_shrink


def _names(text: bytes) -> DomainMap:
    builder = DomainMapBuilder(count_lines(text))
    for piece in parse_domain_file(text):
        builder.add(piece.names, _ANY)
    return builder.build()
