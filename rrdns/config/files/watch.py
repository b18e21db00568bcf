"""Reloads the configuration when one of its files changes (`server.watch`).

Directories are watched, because editors and deployments replace files instead of writing to them.
An event only wakes the watcher, which then compares the stamps (inode, size, times and permissions)
of the files that the event names. If an event could affect any file, as when a symlink is
redirected, all stamps are compared. The reload waits until the files have stopped changing.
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
from typing import NamedTuple

from rrdns.config.files.reading import Stamp, restamp
from rrdns.process.threads import run_in_thread

_log = logging.getLogger("rrdns")

REST_SECONDS = 1.0
# Network file systems report no changes, so the files are also checked at this interval.
_WAKE_MILLISECONDS = 5000
_RETRY_SECONDS = 5.0
_RETRY_REFUSED_SECONDS = 60.0
_LOG_AGAIN_SECONDS = 600.0
_HANGS_SECONDS = 10.0
# The pause after a scan of all files, as a multiple of the scan's duration. This limits polling to
# 1 % of a core.
_REST_FACTOR = 100
_MAX_REST_SECONDS = 120.0
# The maximum number of changed files to log: an export may write a hundred thousand at once.
_MAX_LOGGED_FILES = 20


Stamps = Mapping[str, Stamp | None]


class WatchPaths(NamedTuple):
    """The directories to watch for a set of files, and the data to map events to those files.

    `directories` has the device and inode of each directory, because one that is recreated or
    remounted needs a new watch. `parents` are the directories in the files' paths, `targets` the
    targets of the files that are symlinks, and `patterns` the paths that are globs.
    """

    directories: Mapping[str, tuple[int, int]]
    parents: frozenset[str]
    targets: frozenset[str]
    patterns: tuple[str, ...]

    @classmethod
    def of(cls, files: Stamps) -> WatchPaths:
        """Find the directories of these files, following symlinks; accesses the disk."""
        parents = frozenset(os.path.dirname(name) for name in files)  # noqa: PTH120
        links = {os.path.realpath(name) for name in files if os.path.islink(name)}  # noqa: PTH114
        directories = {Path(parent) for parent in parents}
        directories |= {parent.resolve() for parent in directories} | {
            Path(link).parent for link in links
        }
        return cls(
            dict(_directories(sorted(directories))),
            parents,
            frozenset(links),
            tuple(name for name, at in files.items() if at is not None and at.is_listing),
        )

    def concerned(self, files: Stamps, paths: Iterable[str]) -> Stamps | None:
        """Return the files that events on `paths` affect, or None if any may be affected."""
        affected = {}
        for path in paths:
            if path in files:
                affected[path] = files[path]
            elif (
                os.path.dirname(path) not in self.parents  # noqa: PTH120
                or path in self.targets
                or os.path.islink(path)  # noqa: PTH114
                or any(f"{parent}/".startswith(f"{path}/") for parent in self.parents)
            ):
                return None
            else:
                # The path may be a new file that matches one of the glob patterns.
                matching = (name for name in self.patterns if fnmatch.fnmatch(path, name))
                affected.update((name, files[name]) for name in matching)
        return affected


def _directories(paths: Iterable[Path]) -> Iterator[tuple[str, tuple[int, int]]]:
    for path in map(str, paths):
        try:
            # watchfiles accepts only UTF-8 names. Polling finds the changes in other directories.
            path.encode()
            status = os.stat(path)  # noqa: PTH116
        except OSError, UnicodeEncodeError:
            continue
        if stat.S_ISDIR(status.st_mode):
            yield path, (status.st_dev, status.st_ino)


def _are_alike(old: Stamps, new: Stamps, some: Stamps) -> bool:
    """Return whether the directory watches are still valid after a reload.

    They are if the set of files is the same, and none of the changed files in `some` is a symlink.
    """
    return old.keys() == new.keys() and not any(map(os.path.islink, some))


class Watcher:
    """Calls `reload` once configuration files have changed and then stopped changing.

    `files` returns the metadata of the active configuration's files, as of their last load.
    `reload` gets the names of the changed files, and returns whether the new configuration was
    accepted. After a refused reload, any event in the directories triggers another attempt, because
    a missing file may have appeared. There is also an attempt every minute, because that file may
    be in a directory that is not watched yet, or on a disk that did not respond.
    """

    def __init__(
        self, files: Callable[[], Stamps], reload: Callable[[Sequence[str]], Awaitable[bool]]
    ) -> None:
        self._files = files
        self._reload = reload
        self._refused: Stamps | None = None
        self._checked: dict[str, Stamp] = {}
        self._reload_seconds = self._rested_at = self._retry_at = 0.0
        self._task: asyncio.Task[None] | None = None

    def set_watching(self, wanted: bool) -> None:
        """Start or stop watching."""
        if wanted and self._task is None:
            self._task = asyncio.create_task(self.run(), name="watch")
        elif not wanted and self._task is not None:
            self._task.cancel()
            self._task = None

    async def run(self) -> None:
        """Watch until cancelled; after any error, log it and start watching again."""
        logged, log_again_at = "", 0.0
        while True:
            started = time.monotonic()
            try:
                await self._watch()
            except Exception as error:
                # For example: no inotify watches left, a directory removed, a non-UTF-8 file name.
                why, now = _reason(error), time.monotonic()
                if why != logged or now >= log_again_at:
                    text = (
                        "event=watch_failed: %s; watching the configuration files will be retried"
                        " soon"
                    )
                    _log.warning(text, why)
                    logged, log_again_at = why, now + _LOG_AGAIN_SECONDS
                await asyncio.sleep(max(started + _RETRY_SECONDS, self._rested_at) - now)

    async def _watch(self) -> None:
        """Watch the files' directories; return when the watches have to be set up again."""
        # Import watchfiles only when watching is enabled, because the import costs memory and time.
        import watchfiles

        places = await self._in_thread(WatchPaths.of, self._files())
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
            # Catch changes that happened before the watch began.
            await self._reload_if_changed()
            placed: Stamps | None = None
            async for events in changes:
                if not events and time.monotonic() < self._rested_at:
                    continue
                some = None
                before, refused = placed, self._refused
                if events and before is not None and before is self._files() and refused is None:
                    paths = [path for _, path in events]
                    some = await self._in_thread(places.concerned, before, paths)
                await self._reload_if_changed(some, stirred=bool(events))
                placed = self._files()
                if (
                    some is not None
                    and before is not None
                    and (
                        placed is before or await self._in_thread(_are_alike, before, placed, some)
                    )
                ):
                    continue
                if events or placed is not before:
                    now = await self._in_thread(WatchPaths.of, placed)
                    # Also restart on an event for a watched directory itself: it may have been
                    # recreated with the same inode.
                    if now.directories != places.directories or any(
                        path in places.directories for _, path in events
                    ):
                        return
                    places = now

    @staticmethod
    async def _in_thread[**P, T](function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Run a file system call in a thread; if it hangs, log a warning and keep waiting."""
        text = (
            "event=watch_failed: a disk is not responding; its files will be checked for changes"
            " when it recovers"
        )
        warning = asyncio.get_running_loop().call_later(_HANGS_SECONDS, _log.warning, text)
        try:
            return await run_in_thread(function, *args, **kwargs)
        finally:
            warning.cancel()

    async def _reload_if_changed(
        self, some: Stamps | None = None, *, stirred: bool = False
    ) -> None:
        """Check the files for changes, and reload once they have stopped changing.

        `some` limits the comparison to these files. `stirred` means that an event, not the polling
        timer, caused the call; a refused configuration is then tried again.
        """
        known, started = self._files() if some is None else some, time.monotonic()
        before = await self._in_thread(self._stamps, known)
        if some is None:
            self._checked = {name: at for name, at in self._checked.items() if name in known}
            # Scanning a hundred thousand files takes a second, so delay the next scan.
            ended = time.monotonic()
            self._rested_at = ended + min(_REST_FACTOR * (ended - started), _MAX_REST_SECONDS)
        if self._refused is None:
            is_due = before != known
        else:
            is_due = stirred or before != self._refused or started >= self._retry_at
        if not is_due:
            return
        while True:
            await asyncio.sleep(max(REST_SECONDS, self._reload_seconds))
            after = await self._in_thread(self._stamps, known)
            if after == before:
                break
            before = after
        changed = self._changed(known, after)
        more = (
            f" more={len(changed) - _MAX_LOGGED_FILES}" if len(changed) > _MAX_LOGGED_FILES else ""
        )
        _log.info("event=watch_changed files=%s%s", ",".join(changed[:_MAX_LOGGED_FILES]), more)
        started = time.monotonic()
        is_accepted = await self._reload(changed)
        # Remember how long the reload took. The next one waits at least as long, so that a large
        # export does not cause reloads back to back.
        self._reload_seconds = time.monotonic() - started
        self._refused = None
        if not is_accepted:
            self._retry_at = time.monotonic() + _RETRY_REFUSED_SECONDS
            self._refused = (
                after if some is None else await self._in_thread(self._stamps, self._files())
            )

    def _stamps(self, known: Stamps) -> dict[str, Stamp | None]:
        return {name: restamp(name, at, self._checked) for name, at in known.items()}

    @staticmethod
    def _changed(known: Stamps, now: Stamps) -> list[str]:
        return [name for name, found in now.items() if found != known[name]]


def _reason(error: BaseException) -> str:
    """Return an error's message on one line, unwrapping the exception groups of watchfiles."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return " ".join(str(error).split()) or repr(error)
