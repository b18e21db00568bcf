"""Reloads when a file of the configuration changed: `server.watch`.

It watches directories, because editors and deployments replace files instead of writing to them.
An event only wakes the watcher. The stamps of the files that it names show whether one has changed.
If it may be about any file, because a link leads elsewhere now, the watcher looks at all of them.
The reload waits until the files have not changed for a moment.
"""

import asyncio
import fnmatch
import logging
import os
import stat
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import aclosing
from pathlib import Path
from typing import NamedTuple, ParamSpec, TypeVar

from rrdns.config.files.reading import Stamp, stamp
from rrdns.process.threads import run_in_thread

_log = logging.getLogger("rrdns")

REST_SECONDS = 1.0
# Network file systems report no changes, so the files are also checked at this interval.
_WAKE_MILLISECONDS = 5000
_RETRY_SECONDS = 5.0
_TELL_AGAIN_SECONDS = 600.0
_HANGS_SECONDS = 10.0
# The pause after a look, as a multiple of the time that it took: 1 % of a core at most.
_REST_FACTOR = 100
_MOST_REST_SECONDS = 120.0
# An export may write a hundred thousand zone files at once.
_TOLD = 20

P = ParamSpec("P")
T = TypeVar("T")

Stamps = Mapping[str, Stamp | None]


class Places(NamedTuple):
    """The places of some files: the directories to watch, and what events there may mean.

    `directories` has the device and inode of each: one that is made anew, or that has another disk
    now, needs a new watch. `parents` are the directories of the files' names, `targets` the files
    that links lead to, and `patterns` those of the names that are patterns.
    """

    directories: Mapping[str, tuple[int, int]]
    parents: frozenset[str]
    targets: frozenset[str]
    patterns: tuple[str, ...]

    @classmethod
    def of(cls, files: Stamps) -> "Places":
        """Look where files are."""
        parents = frozenset(os.path.dirname(name) for name in files)  # noqa: PTH120
        links = {os.path.realpath(name) for name in files if os.path.islink(name)}  # noqa: PTH114
        found = {Path(parent) for parent in parents}
        found |= {parent.resolve() for parent in found} | {Path(link).parent for link in links}
        return cls(
            dict(_directories(sorted(found))),
            parents,
            frozenset(links),
            tuple(name for name, at in files.items() if at is not None and at.is_listing),
        )

    def concerned(self, files: Stamps, paths: Iterable[str]) -> Stamps | None:
        """Return those of the files that events are about, None if they may be about any."""
        found = {}
        for path in paths:
            if path in files:
                found[path] = files[path]
            elif (
                os.path.dirname(path) not in self.parents  # noqa: PTH120
                or path in self.targets
                or os.path.islink(path)  # noqa: PTH114
                or any(f"{parent}/".startswith(f"{path}/") for parent in self.parents)
            ):
                return None
            else:
                # It may be new there.
                matching = (name for name in self.patterns if fnmatch.fnmatch(path, name))
                found.update((name, files[name]) for name in matching)
        return found


def _directories(paths: Iterable[Path]) -> Iterator[tuple[str, tuple[int, int]]]:
    for path in map(str, paths):
        try:
            # watchfiles takes no other names. The looks at intervals find what changes there.
            path.encode()
            found = os.stat(path)  # noqa: PTH116
        except (OSError, UnicodeEncodeError):
            continue
        if stat.S_ISDIR(found.st_mode):
            yield path, (found.st_dev, found.st_ino)


def _are_alike(old: Stamps, new: Stamps, some: Stamps) -> bool:
    """Return whether the same files are in the same places, if only `some` have changed."""
    return old.keys() == new.keys() and not any(map(os.path.islink, some))


class Watcher:
    """Calls `reload` when the stamps of files have changed and are stable again.

    `files` returns the stamps of the configuration in force. `reload` gets the names of the changed
    files, and returns whether the new configuration was accepted. After a refused one, any event in
    the directories leads to another try, because it may be about a file that was missing.
    """

    def __init__(
        self, files: Callable[[], Stamps], reload: Callable[[Sequence[str]], Awaitable[bool]]
    ) -> None:
        self._files = files
        self._reload = reload
        self._refused: Stamps | None = None
        self._reload_seconds = self._rested_at = 0.0
        self._task: asyncio.Task[None] | None = None

    def set_watching(self, wanted: bool) -> None:
        """Start or stop watching."""
        if wanted and self._task is None:
            self._task = asyncio.create_task(self.run(), name="watch")
        elif not wanted and self._task is not None:
            self._task.cancel()
            self._task = None

    async def run(self) -> None:
        """Watch until cancelled: whatever fails is logged, and the files are looked at again."""
        told, tell_again_at = "", 0.0
        while True:
            started = time.monotonic()
            try:
                await self._watch()
            except Exception as error:
                # Such as: no watches are left, a directory has gone, a name there is not UTF-8.
                why, now = _reason(error), time.monotonic()
                if why != told or now >= tell_again_at:
                    text = "event=watch_failed: %s; the files are looked at again soon"
                    _log.warning(text, why)
                    told, tell_again_at = why, now + _TELL_AGAIN_SECONDS
                await asyncio.sleep(max(started + _RETRY_SECONDS, self._rested_at) - now)

    async def _watch(self) -> None:
        """Watch the directories of the files; return when the files are in other ones."""
        # Imported only if needed, because it takes memory and time.
        import watchfiles

        places = await self._ask(Places.of, self._files())
        changes = watchfiles.awatch(
            *places.directories,
            watch_filter=None,
            step=50,
            debounce=200,
            rust_timeout=_WAKE_MILLISECONDS,
            yield_on_timeout=True,
            recursive=False,
        )
        async with aclosing(changes):
            # What changed before the watch began has to be seen, too.
            await self._look()
            placed: Stamps | None = None
            async for found in changes:
                if not found and time.monotonic() < self._rested_at:
                    continue
                some = None
                before, refused = placed, self._refused
                if found and before is not None and before is self._files() and refused is None:
                    paths = [path for _, path in found]
                    some = await self._ask(places.concerned, before, paths)
                await self._look(some, stirred=bool(found))
                placed = self._files()
                if (
                    some is not None
                    and before is not None
                    and (placed is before or await self._ask(_are_alike, before, placed, some))
                ):
                    continue
                if found or placed is not before:
                    now = await self._ask(Places.of, placed)
                    # One that was removed and made anew may have the same inode.
                    if now.directories != places.directories or any(
                        path in places.directories for _, path in found
                    ):
                        return
                    places = now

    @staticmethod
    async def _ask(question: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Ask the file system in a thread. If it hangs, only the watch waits, with a log line."""
        answer = asyncio.ensure_future(run_in_thread(question, *args, **kwargs))
        done, _ = await asyncio.wait({answer}, timeout=_HANGS_SECONDS)
        if not done:
            _log.warning(
                "event=watch_failed: a disk hangs; its files are looked at when it is back"
            )
        return await answer

    async def _look(self, some: Stamps | None = None, *, stirred: bool = False) -> None:
        """Reload if `some` of the files have changed, or any; `stirred`: there was an event."""
        known, started = self._files() if some is None else some, time.monotonic()
        before = await self._ask(self._stamps, known)
        if some is None:
            # To look at a hundred thousand files takes a second.
            ended = time.monotonic()
            self._rested_at = ended + min(_REST_FACTOR * (ended - started), _MOST_REST_SECONDS)
        if before == known if self._refused is None else before == self._refused and not stirred:
            return
        while True:
            await asyncio.sleep(max(REST_SECONDS, self._reload_seconds))
            after = await self._ask(self._stamps, known)
            if after == before:
                break
            before = after
        changed = self._changed(known, after)
        more = f" more={len(changed) - _TOLD}" if len(changed) > _TOLD else ""
        _log.info("event=watch_changed files=%s%s", ",".join(changed[:_TOLD]), more)
        started = time.monotonic()
        is_accepted = await self._reload(changed)
        # While a large export is written, each reload takes some of its files.
        self._reload_seconds = time.monotonic() - started
        self._refused = None
        if not is_accepted:
            self._refused = after if some is None else await self._ask(self._stamps, self._files())

    @staticmethod
    def _stamps(known: Stamps) -> dict[str, Stamp | None]:
        return {name: stamp(name) for name in known}

    @staticmethod
    def _changed(known: Stamps, now: Stamps) -> list[str]:
        return [name for name, found in now.items() if found != known[name]]


def _reason(error: BaseException) -> str:
    """Return what is wrong, in a line: watchfiles wraps it in a group."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return " ".join(str(error).split()) or repr(error)
