"""Builds hosted zones: the zone files of filtered domains, overlaid with their profile's records.

Errors in these files are kept separate from configuration errors, so that one bad file blocks no
other zone. A server without an earlier version of the zone serves the readable part of the file.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from hashlib import blake2b
from typing import Final

from rrdns.config.document import Document
from rrdns.config.lists.domains import MAX_REPORTED
from rrdns.config.report import Place, Report
from rrdns.config.schema import RootModel
from rrdns.features.hosted_zones.apexes import comes_before, why_not
from rrdns.features.hosted_zones.fast_reader import Cover, cover_of
from rrdns.features.hosted_zones.file_names import is_copy, is_of_server, is_part
from rrdns.features.hosted_zones.model import FindFiles, HostedZoneFile, HostedZones, PreviousLoad
from rrdns.features.hosted_zones.notes import first_remarks, replaced_note, warn_of_left_out
from rrdns.features.hosted_zones.overlay import REVISION, overlaid
from rrdns.features.hosted_zones.owner_records import read_records
from rrdns.model.abridged import abridged
from rrdns.model.errors import Problem, Severity, UnreadableError
from rrdns.model.names import Name, to_bare_text
from rrdns.model.packed_zones import hosted_info_of, origin_of, pack
from rrdns.model.shards import Shards
from rrdns.model.sources import SourceState
from rrdns.model.zone_map import ZoneMap
from rrdns.model.zones import HostedZoneInfo, Profile, Zone

_SHOWN: Final = 5


@dataclass(slots=True)
class HostedZoneFiles:
    """Collects the hosted zones of a configuration.

    - `signed`: the signed zones, as Zone objects.
    - `packed`: the unsigned zones, as bytes.
    - `errors`: all errors, each with its file.
    - `broken`: the first error of each file.
    - `notes`: the records that profiles replaced.
    - `states`: the file counts of each pattern.
    - `included`: the files that other files include.

    `PreviousLoad` explains the remaining fields.
    """

    signed: dict[Name, Zone] = field(default_factory=dict)
    packed: dict[Name, bytes] = field(default_factory=dict)
    errors: list[tuple[str, Problem]] = field(default_factory=list)
    broken: dict[str, str] = field(default_factory=dict)
    notes: list[Problem] = field(default_factory=list)
    terms: dict[str, str] = field(default_factory=dict)
    apexes: dict[str, Name] = field(default_factory=dict)
    covers: dict[str, Cover | None] = field(default_factory=dict)
    warnings: dict[str, tuple[Problem, ...]] = field(default_factory=dict)
    states: dict[str, SourceState] = field(default_factory=dict)
    included: set[str] = field(default_factory=set)

    def result(self) -> HostedZones:
        """Return the collected zones and problems."""
        return HostedZones(
            ZoneMap(self.signed, Shards.of(self.packed)),
            first_remarks([problem for _, problem in self.errors]),
            self.notes,
            self.broken,
            self.states,
            PreviousLoad({}, self.terms, self.apexes, self.warnings, self.covers),
        )

    def add(self, zone: Zone, signed: Collection[Name | str]) -> None:
        """Add a zone; `signed` has the names of signed profiles."""
        if zone.hosted is not None and zone.hosted.profile not in signed:
            self.packed[zone.apex] = pack(zone.contents, zone.hosted)
        else:
            self.signed[zone.apex] = zone

    def drop(self, apex: Name, file: str) -> None:
        """Remove the zone of a file."""
        self.signed.pop(apex, None)
        self.packed.pop(apex, None)
        self.apexes.pop(file, None)

    def drop_parts(self) -> list[str]:
        """Remove and return the files that are only `$INCLUDE` fragments of other files."""
        read = self.included & (self.apexes.keys() | self.broken.keys())
        parts = [file for file in sorted(read) if is_part(file, self.apexes.get(file))]
        for file in parts:
            if file in self.apexes:
                self.drop(self.apexes[file], file)
            self.broken.pop(file, None)
            self.warnings.pop(file, None)
        self.errors = [each for each in self.errors if each[0] not in parts]
        return parts

    def file_of(self, apex: Name) -> str | None:
        """Return the file that has a zone, None if there is none."""
        zone = self.signed.get(apex)
        if zone is not None and zone.hosted is not None:
            return zone.hosted.file
        return origin_of(self.packed[apex])[1] if apex in self.packed else None


def build_hosted_zones(
    report: Report,
    root: RootModel,
    files: FindFiles,
    profiles: Mapping[str, Profile],
    signed: Collection[Name | str],
    taken: Mapping[Name, str],
    domains: Collection[Name],
    earlier: PreviousLoad,
) -> HostedZoneFiles:
    """Build the zones of all `zone_files`; warnings go to `report`.

    - `signed`: the names of the signed profiles.
    - `taken`: the names that cannot be filtered domains.
    - `domains`: the domains that the configuration file itself lists.
    """
    result = HostedZoneFiles()
    for index, entry in enumerate(root.domains):
        profile = profiles.get(entry.profile)
        if entry.zone_files is None or profile is None:
            continue
        overlay, contents = root.profiles[profile.name].overlay, profile.contents
        # Hash the profile settings that affect its zones, to detect changes. Omit the serial, which
        # no zone uses. Include whether the profile is signed, because signed zones are not stored
        # in packed form.
        terms = replace(contents.soa, serial=0), contents.rrsets, overlay, profile.name in signed
        digest = result.terms[profile.name] = blake2b(repr((REVISION, terms)).encode()).hexdigest()
        count, broken = 0, len(result.broken)
        cover = None if profile.name in signed else cover_of(profile, overlay)
        result.covers[profile.name] = cover
        maker = _Maker(report.document, result, profile, overlay, signed, digest, earlier, cover)
        skipped, place, has_others = [], report.at("domains", index, "zone_files"), False
        unread = Report(report.document)
        try:
            for file in files(entry.zone_files):
                if file.shown not in earlier.apexes and is_of_server(file.shown):
                    skipped.append(file.shown)
                elif file.shown in result.apexes or file.shown in result.broken:
                    # An earlier item of `domains` already gave this file a profile.
                    has_others = True
                else:
                    maker.add(file, taken, domains)
                    count += 1
        except UnreadableError as error:
            unread.error(place, str(error))
            result.errors += ((entry.zone_files, each) for each in unread.problems)
        parts = result.drop_parts()
        skipped, count = skipped + parts, count - len(parts)
        broken = len(result.broken) - broken
        zones = {"current": count - broken, "broken": broken}
        result.states[entry.zone_files] = SourceState(domains=count, zones=zones)
        if skipped:
            shown = abridged(skipped, _SHOWN)
            report.info(place, f"these files are not customer zones, so they are left out: {shown}")
        if has_others and not count:
            report.warning(
                place,
                "earlier items of `domains` already match all these files: move this item up",
            )
        elif not count and not unread.failed:
            report.warning(place, "there is no such file: did an export fail?")
    report.problems += first_remarks([*about for about in result.warnings.values()])
    result.notes = first_remarks(result.notes)
    return result


@dataclass(frozen=True, slots=True)
class _Maker:
    """Builds the zones of one profile; `terms` is a digest of the settings that affect them."""

    document: Document
    collected: HostedZoneFiles
    profile: Profile
    overlay: Collection[str]
    signed: Collection[Name | str]
    terms: str
    earlier: PreviousLoad
    cover: Cover | None

    def add(
        self, file: HostedZoneFile, taken: Mapping[Name, str], domains: Collection[Name]
    ) -> None:
        """Add the zone of a file, and record its errors and warnings."""
        collected = self.collected
        packed = self._packed(file)
        if packed is not None and self._is_plain(file, packed[0], taken, domains):
            collected.apexes[file.shown], collected.packed[packed[0]] = packed[:2]
            return
        while packed is None and file.read is not None:
            file = file.read()
            packed = self._packed(file)
        collected.included.update(file.includes)
        own = Report(self.document)
        own.problems.extend(file.problems)
        if file.is_known:
            own.problems.extend(self.earlier.warnings.get(file.shown, ()))
        named = file.apex or file.named if packed is None else packed[0]
        apex = self._free_apex(own, file.shown, named, taken, domains)
        if apex is not None:
            collected.apexes[file.shown] = apex
            if packed is None:
                try:
                    self._make(own, file, apex)
                except Exception as error:
                    # A bug triggered by one file must not affect other zones, nor stop this
                    # domain's mail: serve only the profile's records.
                    what = f"this zone cannot be served: {type(error).__name__}: {error}"
                    own.error(Place(file.shown, 1, 1), what)
                    self._make(own, file._replace(rrsets=()), apex)
            else:
                _, collected.packed[apex], is_replaced = packed
                if is_replaced:
                    self._note(file.shown, apex)
        if own.problems:
            self._note_problems(own, file.shown)

    def _is_plain(
        self, file: HostedZoneFile, apex: Name, taken: Mapping[Name, str], domains: Collection[Name]
    ) -> bool:
        """Return whether a file is unchanged and has no problem to report: the usual case."""
        return (
            file.is_known
            and not file.includes
            and file.shown not in self.earlier.warnings
            and apex not in self.collected.packed
            and apex not in self.collected.signed
            and why_not(apex, taken, domains) is None
        )

    def _free_apex(
        self,
        own: Report,
        file: str,
        apex: Name | None,
        taken: Mapping[Name, str],
        domains: Collection[Name],
    ) -> Name | None:
        """Return the apex of a file's zone, or report to `own` why it cannot be served."""
        collected = self.collected
        why = why_not(apex, taken, domains)
        if apex is None or why is not None:
            own.error(Place(file, 1, 1), why or "")
            return None
        other = collected.file_of(apex)
        if other is None:
            return apex
        is_better = other not in self.earlier.apexes and comes_before(file, other, apex)
        loser, kept = (other, file) if is_better else (file, other)
        loser_report = Report(self.document) if is_better else own
        report_duplicate = loser_report.warning if is_copy(loser) else loser_report.error
        shown = to_bare_text(apex)
        report_duplicate(
            Place(loser, 1, 1),
            f"the zone {shown} is already defined in {kept}: keep one of the two",
        )
        if not is_better:
            return None
        collected.drop(apex, other)
        self._note_problems(loser_report, other)
        return apex

    def _packed(self, file: HostedZoneFile) -> tuple[Name, bytes, bool] | None:
        """Return an unchanged or simple zone without a full parse, or None.

        The result holds its apex, its packed bytes, and whether the profile replaced any records.
        """
        if file.is_known:
            return self.earlier.zone_of(file.shown, self.profile.name, self.terms)
        if file.data is None or self.cover is None:
            return None
        return self.cover.pack(file.data, file.shown)

    def _note(self, file: str, apex: Name) -> None:
        """Record which records the profile replaced; notes beyond the limit are only counted."""
        notes = self.collected.notes
        if len(notes) > MAX_REPORTED:
            notes.append(notes[-1])
        else:
            zone = self.collected.signed.get(apex)
            hosted = hosted_info_of(self.collected.packed[apex]) if zone is None else zone.hosted
            notes.append(replaced_note(file, apex, {} if hosted is None else hosted.replaced))

    def _note_problems(self, own: Report, file: str) -> None:
        collected = self.collected
        errors = [each for each in own.problems if each.severity is Severity.ERROR]
        if errors:
            collected.broken[file] = str(errors[0])
            collected.errors += ((file, each) for each in errors)
        if len(errors) < len(own.problems):
            others = (each for each in own.problems if each.severity is not Severity.ERROR)
            collected.warnings[file] = tuple(others)

    def _make(self, own: Report, file: HostedZoneFile, apex: Name) -> None:
        profile = self.profile
        sets, soa = read_records(
            own, file.shown, file.rrsets, apex, file.bare, is_signed=profile.name in self.signed
        )
        result = overlaid(sets, soa, profile.contents, self.overlay)
        warn_of_left_out(own, file.shown, apex, result.left_out, profile.name)
        # An unreadable line may have held any record, so a partial zone gives no negative answers.
        contents = replace(result.contents, is_partial=own.failed)
        hosted = HostedZoneInfo(profile.name, file.shown, result.covered)
        self.collected.add(Zone(apex, contents, hosted), self.signed)
        if hosted.replaced:
            self._note(file.shown, apex)
