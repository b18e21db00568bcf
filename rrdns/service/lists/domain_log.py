"""Logs every change of the served domains, whichever source has caused it."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from rrdns.config.files.loader import LoadResult
from rrdns.config.lists.domain_set import CONFIGURATION
from rrdns.config.lists.domains import parse_domain_file
from rrdns.config.lists.outline import Outline
from rrdns.config.lists.served import Served
from rrdns.model.names import Name, to_bare_text
from rrdns.model.settings import Config
from rrdns.model.sources import API
from rrdns.process.threads import in_background
from rrdns.service.component import Component
from rrdns.service.lists.diff import (
    MAX_NAMES,
    ZONE_FILES,
    Diff,
    diff,
    is_small_change,
    profile_name,
)
from rrdns.service.publisher import Publisher
from rrdns.store.accepted import AcceptedFile

_log = logging.getLogger("rrdns.sources")

# The changes within this time after a log entry share the next one.
_PAUSE_SECONDS = 5.0
# How long a stop waits for the last comparison.
_LAST_SECONDS = 1.0
# About 1 KB, which syslog and container runtimes do not cut.
_NAMES_PER_LINE = 50
_UPDATED = "event=domains_updated source=%s added=%d removed=%d"
_ADDED = "event=domains_added source=%s names=%s%s"
_REMOVED = "event=domains_removed source=%s names=%s%s"
_REASSIGNED = "event=domains_profile_changed source=%s profile=%s names=%s%s"

# `compare_with_accepted` of `service/cold_start.py`, which imports this package.
type _Compare = Callable[[LoadResult], tuple[object, Mapping[str, list[Name]]]]


class LastRun(NamedTuple):
    """What the last run served, as far as it may have left the files while no server ran.

    `texts` are the saved copies of the domain files that have changed. `lists` has the names that
    an edit of the configuration has taken from each source. `apexes` are removed zones.
    """

    texts: Mapping[str, bytes] = {}
    lists: Mapping[str, Sequence[Name]] = {}
    apexes: Sequence[Name] = ()
    source_of_zones: str = ZONE_FILES

    @classmethod
    def read(cls, loaded: LoadResult, now: Outline, compare: _Compare) -> LastRun:
        """Read the state directory, before the start saves `loaded` and its outline `now`."""
        config, state = loaded.config, loaded.config.server.state_directory
        if state is None or not config.sources.keep:
            return cls()
        texts, saved = loaded.former_texts, AcceptedFile(Path(state))
        outline = saved.outline(config.path)
        if outline is None:
            return cls(texts)
        lists = loaded.removed
        # A strict start has compared nothing. That is slow, so do it only after an edit.
        if lists is None and outline.digest != now.digest and _is_edited(loaded, saved):
            _, lists = compare(loaded)
        apexes = [apex for apex in outline.apexes if apex not in config.zones]
        return cls(texts, lists or {}, apexes, ZONE_FILES if loaded.zone_files else CONFIGURATION)

    def removals(self, now: Served) -> dict[str, Diff]:
        """Return the domains that are no longer served, by their source."""
        found: dict[str, Diff] = {}
        seen: set[Name] = set()
        for source, name in self._names():
            if name not in now.config.domains and name not in now.config.zones and name not in seen:
                seen.add(name)
                found.setdefault(source, Diff()).removed.note(name)
        return found

    def _names(self) -> Iterator[tuple[str, Name]]:
        for source, domains in self.lists.items():
            yield from ((source, name) for name in domains)
        yield from ((self.source_of_zones, apex) for apex in self.apexes)
        for source, text in self.texts.items():
            for piece in parse_domain_file(text):
                yield from ((source, name) for name in piece.names)


def _is_edited(loaded: LoadResult, saved: AcceptedFile) -> bool:
    path = loaded.config.path
    archive = saved.load(path, [path])
    data, _ = archive.files.get(path, (None, 0)) if archive else (None, 0)
    return data != loaded.originals[path].data


class DomainLog(Component):
    """Compares what is `served` after each publish, and logs the differences."""

    def __init__(
        self, publisher: Publisher, served: Callable[[], Served], last_run: LastRun
    ) -> None:
        self._publisher = publisher
        self._served = served
        self._last_run = last_run
        self._last: Served | None = None
        self._published = asyncio.Event()
        self._unlogged: dict[str, Diff] = {}
        self._pause: asyncio.TimerHandle | None = None

    async def start(self, stack: AsyncExitStack) -> None:
        """Log from now on; the saved lists, which are active by now, are no change."""
        self._last = self._served()
        self._publisher.listen(lambda *_: self._published.set())
        stack.push_async_callback(self._stop, asyncio.create_task(self._run(), name="updates"))

    async def _run(self) -> None:
        if self._last_run.texts or self._last_run.lists or self._last_run.apexes:
            self._note(await in_background(self._last_run.removals, self._served()))
            self._last_run = LastRun()
        while True:
            await self._published.wait()
            self._published.clear()
            await self._compare()

    async def _stop(self, task: asyncio.Task[None]) -> None:
        task.cancel()
        with suppress(TimeoutError):
            async with asyncio.timeout(_LAST_SECONDS):
                await self._compare()
        self._write()
        if self._pause is not None:
            self._pause.cancel()

    async def _compare(self) -> None:
        last, now = self._last, self._served()
        if last is not None and last.config is not now.config:
            is_small = is_small_change(last, now)
            found = diff(last, now) if is_small else await in_background(diff, last, now)
            # A list's first load is no news about any one of its domains.
            first_loads = last.config.unloaded | (now.lists.keys() - {*last.lists, CONFIGURATION})
            for source in first_loads & found.keys():
                found[source].added.first.clear()
            self._last = now
            self._note(found)

    def _note(self, found: Mapping[str, Diff]) -> None:
        for source, change in found.items():
            self._unlogged.setdefault(source, Diff()).extend(change)
        if self._pause is None:
            self._write_and_pause()
        elif any(change.removed.count for source, change in found.items() if source != API):
            # The list's former copy is gone, so after a crash nothing would name these domains.
            self._write()

    def _write_and_pause(self) -> None:
        later = asyncio.get_running_loop().call_later
        self._pause = later(_PAUSE_SECONDS, self._write_and_pause) if self._unlogged else None
        self._write()

    def _write(self) -> None:
        unlogged, self._unlogged = self._unlogged, {}
        config = self._publisher.config
        # The last line that names a domain must say whether it is served, also if it has moved to
        # another source. So its removal comes before all additions if it is back, else after them.
        back = {*change.removed.first for change in unlogged.values()}
        back &= {*change.added.first for change in unlogged.values()}
        back = {name for name in back if name in config.domains or name in config.zones}
        for source, change in unlogged.items():
            if change.added.count or change.removed.count:
                _log.info(_UPDATED, source, change.added.count, change.removed.count)
            _log_names(_REMOVED, [source], back.intersection(change.removed.first), 0)
        for source, change in unlogged.items():
            added = change.added
            _log_names(_ADDED, [source], added.first, added.count - len(added.first))
            _log_profiles(source, change, config)
        for source, change in unlogged.items():
            removed = change.removed
            gone = (name for name in removed.first if name not in back)
            _log_names(_REMOVED, [source], gone, removed.count - len(removed.first))


def _log_profiles(source: str, change: Diff, config: Config) -> None:
    """Name the domains that got another profile; a domain's last line has its present one."""
    passing, present = defaultdict[str, list[Name]](list), defaultdict[str, list[Name]](list)
    for name, profile in zip(change.reassigned.first, change.profiles, strict=True):
        now = profile_name(config, name)
        if profile != now:
            passing[profile].append(name)
        if now is not None:
            present[now].append(name)
    groups = [*sorted(passing.items()), *sorted(present.items())]
    more = change.reassigned.count - len(change.profiles)
    for number, (profile, names) in enumerate(groups, 1):
        _log_names(_REASSIGNED, [source, profile], names, more if number == len(groups) else 0)


def warn_by_name(line: str, fields: Sequence[str], names: Collection[Name]) -> None:
    """Log a warning that names domains, with the limits of the other events."""
    more = max(len(names) - MAX_NAMES, 0)
    _log_names(line, fields, islice(names, MAX_NAMES), more, logging.WARNING)


def _log_names(
    line: str, fields: Sequence[str], some: Iterable[Name], more: int, level: int = logging.INFO
) -> None:
    """Log `line` with its fields for each group of names; `more` counts those left out."""
    names = sorted(map(to_bare_text, {*some}))
    for start in range(0, len(names), _NAMES_PER_LINE):
        end = start + _NAMES_PER_LINE
        rest = f" more={more}" if more and end >= len(names) else ""
        _log.log(level, line, *fields, ",".join(names[start:end]), rest)
