"""Caches zone files that are slow to parse, so that a restart parses only the changed ones.

Ordinary zone files are not cached: parsing them is faster than reading the cache. The component
also reports the listed domains that hide a delegation.
"""

import json
import logging
from collections.abc import Callable, Iterator, Mapping
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

from rrdns import __version__
from rrdns.config.files.reading import Stamp
from rrdns.features.hosted_zones.delegations import warning
from rrdns.features.hosted_zones.model import KnownFile, LoadCache, PreviousLoad
from rrdns.features.hosted_zones.store import CachedZone, ZoneCacheFile
from rrdns.model.errors import Problem, Severity
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.model.shards import Shards, differing
from rrdns.model.zone_map import ZoneMap, packed_zones
from rrdns.service.component import Component
from rrdns.service.features import Context
from rrdns.service.publisher import Publisher
from rrdns.service.reload.reloads import Reloads
from rrdns.service.state_directory import StateDirectory
from rrdns.status.concerns import Concern, Level
from rrdns.status.feature_status import FeatureStatus
from rrdns.store.guard import guard
from rrdns.store.saver import BackgroundSaver

_log = logging.getLogger("rrdns")


def create(context: Context) -> ZoneCache:
    """Return the feature's component."""
    kept = context.reloads.take_kept_zones()
    return ZoneCache(kept, context.publisher, context.state_directory, context.reloads)


class ZoneCache(Component):
    """Caches the zones of changed files after each reload; `kept` are the zones already cached."""

    def __init__(
        self,
        kept: Mapping[str, KnownFile],
        publisher: Publisher,
        state_directory: StateDirectory,
        reloads: Reloads,
    ) -> None:
        self._kept = kept
        self._publisher = publisher
        self._state_directory = state_directory
        self._reloads = reloads
        self._saver: BackgroundSaver | None = None
        # The zone files as of the last check for changes.
        self._seen: Mapping[str, KnownFile] | None = None
        self._hiding: Mapping[Name, Name] = {}
        self._status = FeatureStatus()

    async def start(self, stack: AsyncExitStack) -> None:
        """Cache the zones that were read at the start, and from now on those of each reload."""
        self._report(self._publisher.config.hiding_domains)
        if (file := self._state_directory.file(ZoneCacheFile)) is not None:
            # Save only after a running reload has finished: it reports the files that it read once
            # its configuration is active.
            take = partial(self._take, file)
            self._saver = BackgroundSaver(file.path, take, self._reloads.settled)
            self._saver.start(stack)
            self._saver.note_change()
            guard(file.path).rewrite = self._rewrite

    def _rewrite(self) -> None:
        self._kept, self._seen = {}, None
        self.adopt(self._publisher.config)

    def adopt(self, config: Config) -> None:
        """Schedule a check for newly read zone files."""
        self._report(config.hiding_domains)
        if self._saver is not None:
            self._saver.note_change()

    def _report(self, hiding: Mapping[Name, Name]) -> None:
        if hiding == self._hiding:
            return
        if new := {name: apex for name, apex in hiding.items() if name not in self._hiding}:
            _log.warning("event=config_problem %s", warning(new))
        concerns = [Concern(Level.WARNING, warning(hiding))] if hiding else []
        self._hiding, self._status = hiding, FeatureStatus(concerns=concerns)

    def status(self) -> FeatureStatus:
        """Warn of the listed domains that hide a delegation."""
        return self._status

    def _take(self, file: ZoneCacheFile) -> Callable[[], None] | None:
        cache = self._reloads.cache
        # Keep this cheap: a zone from a primary may change every second, and there may be 100,000
        # zone files.
        if (
            cache.files is self._seen
            or self._reloads.state.stale
            or not (cache.files or self._kept)
        ):
            return None
        return partial(self._save, file, cache, packed_zones(self._publisher.config.zones))

    def _save(self, file: ZoneCacheFile, cache: LoadCache, zones: Mapping[Name, bytes]) -> None:
        """Write the changes since the last save to the cache."""
        files = {name: each for name, each in cache.files.items() if _can_be_kept(name, each)}
        if changed := differing(self._kept, files):
            rows = (
                _row(each, files[each], cache.earlier, zones) for each in changed if each in files
            )
            # This is only a cache: after any error it is rewritten from scratch.
            kept, self._kept = self._kept, {}
            file.save(_about(cache.earlier.terms), filter(None, rows), changed if kept else None)
            self._kept = files
        self._seen = cache.files


def kept_zones(directory: Path) -> LoadCache:
    """Return the hosted zones that are cached in a state directory."""
    about, rows = ZoneCacheFile(directory).load()
    try:
        terms = json.loads(about)["terms"]
    except ValueError, KeyError, TypeError:
        return LoadCache()
    if about != _about(terms):
        return LoadCache()
    files = {
        row.file: KnownFile(row.digest, tuple(_stamps(row.stamps)), is_kept=True) for row in rows
    }
    earlier = PreviousLoad(
        ZoneMap({}, Shards.of({row.apex: row.octets for row in rows})),
        terms,
        {row.file: row.apex for row in rows},
        {row.file: tuple(_problems(row.warnings)) for row in rows if row.warnings},
    )
    return LoadCache(files, earlier, files)


def _about(terms: Mapping[str, str]) -> str:
    """Return the cache's validity key; it includes the directory, as file names may be relative."""
    return json.dumps({"rrdns": __version__, "directory": str(Path.cwd()), "terms": dict(terms)})


def _can_be_kept(name: str, file: KnownFile) -> bool:
    # Do not cache files with unprintable names: such a name may be invalid text or contain a line
    # break.
    return file.is_kept and all(path.isprintable() for path in (name, *dict(file.stamps)))


def _row(
    name: str, file: KnownFile, earlier: PreviousLoad, zones: Mapping[Name, bytes]
) -> CachedZone | None:
    apex = earlier.apexes.get(name)
    data = None if apex is None else zones.get(apex)
    if apex is None or data is None:
        # There is no packed zone to cache: the zone is signed, or another zone has replaced it.
        return None
    stamps = "\n".join(
        f"{at.checksum or 0} {at.octets} {at.changed_ns} {path}" for path, at in file.stamps if at
    )
    warnings = earlier.warnings.get(name, ())
    warning_texts = json.dumps([[*_values(each)] for each in warnings]) if warnings else ""
    return CachedZone(name, apex, data, file.digest, stamps, warning_texts)


def _stamps(text: str) -> Iterator[tuple[str, Stamp]]:
    for line in text.split("\n"):
        checksum, data, changed_ns, path = line.split(" ", 3)
        # A restore changes inodes and ctimes, so a start compares the content of the files instead.
        yield path, Stamp(0, 0, int(data), int(changed_ns), checksum=int(checksum))


def _values(problem: Problem) -> tuple[str | int, ...]:
    return (
        problem.file,
        problem.line,
        problem.column,
        problem.path,
        problem.message,
        problem.severity.value,
    )


def _problems(text: str) -> Iterator[Problem]:
    for file, line, column, path, message, severity in json.loads(text):
        yield Problem(file, line, column, path, message, Severity(severity))
