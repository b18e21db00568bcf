"""Detects lists of domains that became much shorter, probably because an export failed.

Such a list is held back: the last good one stays active until an operator accepts the new one.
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

# A source's last good list: either parsed, or as text with one domain per line.
LastList: TypeAlias = DomainMap | bytes

# Losing up to this many domains is not suspicious: a person may have removed them.
_FEW = 20
# A dummy profile, for lists of which only the names are compared.
_ANY = Profile("", Contents(Soa(b"\0", b"\0", False, 0, 0, 0, 0, 0, 0), {}))


@dataclass(frozen=True, slots=True)
class HeldBackList:
    """A domain list that was not applied: the reason, and the last good list used instead."""

    why: str
    last: LastList

    def text(self) -> bytes:
        """Return the last good list, with one domain on each line."""
        return self.last if isinstance(self.last, bytes) else b"".join(as_lines(self.last))

    def problem(self, file: str) -> Problem:
        """Return the error that tells the operator that `file` was held back, and why."""
        message = (
            f"held back: {self.why}, so the last good list stays active; fix the file, or apply it"
            " anyway with: rrdns reload --accept"
        )
        return Problem(file, 1, 1, "", message)


@dataclass(frozen=True, slots=True)
class Counts:
    """The size of a configuration: its numbers of zones, hosted zones, and domains."""

    zones: int
    whole_zones: int
    domains: int

    @classmethod
    def of(cls, config: Config) -> "Counts":
        """Count the zones and domains of a configuration."""
        return cls(len(config.zones), count_whole(config.zones), len(config.domains))

    def may_have_lost(self, now: "Counts", max_shrink: int) -> bool:
        """Return whether `now` has so many fewer zones or domains that a full check is needed."""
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
    """Return the reason why `new` may not replace the last good list, or None if it may.

    A list is held back if it is empty, or lacks more than 20 domains and more than `max_shrink`
    percent of them. Domains that have become `zones` do not count as lost.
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
    """Return a problem for each suspicious loss of zones or domains between two configurations.

    Each domain file has been checked separately already. This check covers zones and inline names,
    which disappear if the configuration file is truncated.
    """
    max_shrink = after.sources.max_shrink
    gone = sum(apex in before.zones for apex in other_names(before.zones, after.zones))
    losses = []
    if before.zones and (not after.zones or _is_much(gone, len(before.zones), max_shrink)):
        losses.append(f"zones: {gone} of {len(before.zones)} zones are gone")
    if any(before.whole_zones()) and not any(after.whole_zones()):
        losses.append("zone_files: all hosted zones are gone")
    lists = DomainMap.of(before.domains), DomainMap.of(after.domains)
    if why := why_held_back(*lists, max_shrink, after.zones):
        losses.append(f"domains: {why}")
    hint = "if that is intended, run: rrdns reload --accept"
    return [Problem(after.path, 1, 1, "", f"{each}; {hint}") for each in losses]


def _is_much(lost: int, total: int, max_shrink: int) -> bool:
    return lost > _FEW and lost * 100 > total * max_shrink


def _names(text: bytes) -> DomainMap:
    builder = DomainMapBuilder(count_lines(text))
    for piece in parse_domain_file(text):
        builder.add(piece.names, _ANY)
    return builder.build()
