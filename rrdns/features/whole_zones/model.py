"""What the reading of whole zones goes by: their files, and the result of an earlier reading."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from rrdns.config.lists.domain_set import NOTHING_READ, ReadDomains
from rrdns.config.zones import FileRecords
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import Name
from rrdns.model.packed_zones import is_from, origin_of
from rrdns.model.sources import SourceState
from rrdns.model.zone_map import ZoneMap, packed_zones
from rrdns.model.zones import Zone

if TYPE_CHECKING:
    from rrdns.config.files.reading import Stamp
    from rrdns.features.whole_zones.fast_reader import Cover


class WholeFile(NamedTuple):
    """A zone file that was read.

    `shown` is its name for messages, `named` the zone's name by the file's name, `apex` the owner
    of its SOA. With `read`, nothing of this is known yet but `shown`: a file that did not change
    since the earlier reading was not read (`is_known`), and of others there are only the octets.
    `read` returns more of it. `bare` are names that exist although their records are left out,
    `includes` the shown names of the files that it includes.
    """

    shown: str
    named: Name | None = None
    apex: Name | None = None
    rrsets: Sequence[FileRecords] = ()
    problems: Sequence[Problem] = ()
    read: Callable[[], "WholeFile"] | None = None
    is_known: bool = False
    data: bytes | None = None
    bare: Sequence[Name] = ()
    includes: Sequence[str] = ()


# From a pattern to its files, which are read one after the other. It raises UnreadableError behind
# those that are known, if nobody can look for others.
FindFiles: TypeAlias = Callable[[str], Iterable[WholeFile]]


@dataclass(frozen=True, slots=True)
class Earlier:
    """The result of an earlier reading: the zones, what they were made under, and the domains.

    `terms` has a digest of the parts of each profile that decide, `apexes` the zone's name of each
    file, `warnings` those about it. `covers` has the profiles' records as octets, `patterns` the
    profile of each pattern.
    """

    zones: Mapping[Name, Zone] = field(default_factory=dict)
    terms: Mapping[str, str] = field(default_factory=dict)
    apexes: Mapping[str, Name] = field(default_factory=dict)
    warnings: Mapping[str, tuple[Problem, ...]] = field(default_factory=dict)
    covers: Mapping[str, "Cover | None"] = field(default_factory=dict)
    patterns: Mapping[str, str] = field(default_factory=dict)
    domains: ReadDomains = NOTHING_READ

    def remade(self, file: str, data: bytes) -> tuple[Name, bytes] | None:
        """Return the apex and the octets of a file's zone with this new text.

        None if there is anything else to tell about it, now or before, or it has another name.
        """
        apex = self.apexes.get(file)
        before = None if apex is None else packed_zones(self.zones).get(apex)
        told = self.warnings.get(file, ())
        if before is None or origin_of(before)[1] != file:
            return None
        if any(each.severity is not Severity.INFO for each in told):
            return None
        cover = self.covers.get(origin_of(before)[0])
        # A panel's name server may stand in each of its zones.
        made = None if cover is None else cover.pack(data, file, skips_others=bool(told))
        return None if made is None or made[0] != apex else made[:2]

    def zone_of(self, file: str, profile: str, terms: str) -> tuple[Name, bytes, bool] | None:
        """Return the apex and the octets of a file's zone, if they are still right.

        Nothing is to be noted about it again.
        """
        apex = self.apexes.get(file)
        if apex is None or self.terms.get(profile) != terms:
            return None
        data = packed_zones(self.zones).get(apex)
        return None if data is None or not is_from(data, profile, file) else (apex, data, False)


class KnownFile(NamedTuple):
    """A zone file without errors: a digest of its octets and those of the files it includes.

    `stamps` has their stamps, by absolute path. `is_kept`: a restart goes by what was made of it,
    because to parse it takes long. It had not changed for a moment when it was read, so another
    change cannot have the same stamp.
    """

    digest: bytes
    stamps: tuple[tuple[str, "Stamp | None"], ...]
    is_kept: bool = False

    @property
    def written_at(self) -> float:
        """The time of the last change, in unix seconds."""
        return max((at.changed_ns / 1e9 for _, at in self.stamps if at is not None), default=0.0)


@dataclass(frozen=True, slots=True)
class Known:
    """What a load can go by, so that it reads only the zone files that changed.

    `kept` has those of `files` that a start found in the state directory. `sha256_with` makes the
    configuration's digest of `digest`, that of its zone files.
    """

    files: Mapping[str, KnownFile] = field(default_factory=dict)
    earlier: Earlier = field(default_factory=Earlier)
    kept: Mapping[str, KnownFile] = field(default_factory=dict)
    sha256_with: Callable[[bytes], str] = field(default=lambda _: "", compare=False)
    digest: bytes = b""


@dataclass(frozen=True, slots=True)
class HostedZones:
    """The whole zones of a configuration, with the problems of their files.

    `errors` concern single zones, so a tolerant load may go on. `notes` list the records that
    profiles replaced. `broken` maps each faulty file to its first error, and `states` holds the
    counts of each `zone_files` pattern. `earlier` lacks the zones and domains; `resolve` adds them.
    """

    zones: ZoneMap = field(default_factory=lambda: ZoneMap({}))
    errors: Sequence[Problem] = ()
    notes: Sequence[Problem] = ()
    broken: Mapping[str, str] = field(default_factory=dict)
    states: Mapping[str, SourceState] = field(default_factory=dict)
    earlier: Earlier = field(default_factory=Earlier)
