"""The values of loading hosted zones: their files, the result, and the cache for the next load."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from rrdns.config.zones import FileRecords
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import Name
from rrdns.model.packed_zones import origin_of
from rrdns.model.sources import SourceState
from rrdns.model.zone_map import ZoneMap, packed_zones
from rrdns.model.zones import Zone

if TYPE_CHECKING:
    from rrdns.config.files.reading import Stamp
    from rrdns.features.hosted_zones.fast_reader import Cover


class HostedZoneFile(NamedTuple):
    """A zone file, read as far as necessary.

    - `shown`: the file's name in messages.
    - `named`: the zone's name according to the file name.
    - `apex`: the owner of the file's SOA.
    - `bare`: names that exist although their records were skipped.
    - `includes`: the files that this file includes.
    - `read`: set if the file is not parsed yet. Calling it returns the next stage. Such a file is
      either unchanged and unread (`is_known`), or has only its `data`.
    """

    shown: str
    named: Name | None = None
    apex: Name | None = None
    rrsets: Sequence[FileRecords] = ()
    problems: Sequence[Problem] = ()
    read: Callable[[], HostedZoneFile] | None = None
    is_known: bool = False
    data: bytes | None = None
    bare: Sequence[Name] = ()
    includes: Sequence[str] = ()


# Yields the files of a pattern one by one. If the directory cannot be listed, it yields the files
# known from the last load and then raises UnreadableError.
type FindFiles = Callable[[str], Iterable[HostedZoneFile]]


@dataclass(frozen=True, slots=True)
class PreviousLoad:
    """The result of the previous load, which lets the next one skip unchanged zones.

    - `terms`: for each profile, a digest of the settings that affect its zones.
    - `covers`: for each profile, its packed records.
    - `apexes`: for each file, the name of its zone.
    - `warnings`: for each file, its warnings.
    """

    zones: Mapping[Name, Zone] = field(default_factory=dict)
    terms: Mapping[str, str] = field(default_factory=dict)
    apexes: Mapping[str, Name] = field(default_factory=dict)
    warnings: Mapping[str, tuple[Problem, ...]] = field(default_factory=dict)
    covers: Mapping[str, Cover | None] = field(default_factory=dict)

    def remade(self, file: str, data: bytes) -> tuple[Name, bytes] | None:
        """Return the apex and packed bytes of a known file's zone, rebuilt from its new text.

        Returns None if a full load is needed: the file has or had problems, or its apex changed.
        """
        apex = self.apexes.get(file)
        before = None if apex is None else packed_zones(self.zones).get(apex)
        warning_texts = self.warnings.get(file, ())
        if before is None or origin_of(before)[1] != file:
            return None
        if any(each.severity is not Severity.INFO for each in warning_texts):
            return None
        cover = self.covers.get(origin_of(before)[0])
        # If the file had only INFO notes before, silently skip out-of-zone records: control panels
        # put their own name server into every zone.
        packed = None if cover is None else cover.pack(data, file, skips_others=bool(warning_texts))
        return None if packed is None or packed[0] != apex else packed[:2]

    def zone_of(self, file: str, profile: str, terms: str) -> tuple[Name, bytes, bool] | None:
        """Return the apex and packed bytes of an unchanged file's zone, or None if outdated.

        The third value is always False: replaced records were already reported.
        """
        apex = self.apexes.get(file)
        if apex is None or self.terms.get(profile) != terms:
            return None
        data = packed_zones(self.zones).get(apex)
        return None if data is None or origin_of(data) != (profile, file) else (apex, data, False)


class KnownFile(NamedTuple):
    """A zone file that had no errors; `digest` covers its bytes and those of included files.

    - `stamps`: the stat data of these files, by absolute path.
    - `is_kept`: the zone may be cached across restarts. That requires that it needed the slow
      parser, and that all its files exist.
    """

    digest: bytes
    stamps: tuple[tuple[str, Stamp | None], ...]
    is_kept: bool = False

    @property
    def written_at(self) -> float:
        """The time of the last change, in unix seconds."""
        return max((at.changed_ns / 1e9 for _, at in self.stamps if at is not None), default=0.0)


@dataclass(frozen=True, slots=True)
class LoadCache:
    """The cache that lets a load read only the zone files that changed.

    `kept` holds the entries of `files` that the start found in the state directory. `sha256_with`
    turns a digest of all zone files into that of the whole configuration. At a start,
    `accepted_paths` returns the absolute paths of all files of the last accepted configuration.
    """

    files: Mapping[str, KnownFile] = field(default_factory=dict)
    earlier: PreviousLoad = field(default_factory=PreviousLoad)
    kept: Mapping[str, KnownFile] = field(default_factory=dict)
    sha256_with: Callable[[bytes], str] = field(default=lambda _: "", compare=False)
    accepted_paths: Callable[[], list[str]] = field(default=list, compare=False)


@dataclass(frozen=True, slots=True)
class HostedZones:
    """The hosted zones of a configuration, with the problems of their files.

    - `errors`: errors that affect single zones, so a tolerant load may continue.
    - `notes`: the records that profiles replaced.
    - `broken`: the first error of each faulty file.
    - `states`: the file counts of each `zone_files` pattern.
    - `earlier`: the cache for the next load. `resolve` adds the zones to it.
    """

    zones: ZoneMap = field(default_factory=lambda: ZoneMap({}))
    errors: Sequence[Problem] = ()
    notes: Sequence[Problem] = ()
    broken: Mapping[str, str] = field(default_factory=dict)
    states: Mapping[str, SourceState] = field(default_factory=dict)
    earlier: PreviousLoad = field(default_factory=PreviousLoad)
