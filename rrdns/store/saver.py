"""Saves state to a file after each change, in a thread, and retries when the write fails."""

import asyncio
import logging
import threading
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from pathlib import Path

from rrdns.process.threads import in_background, run_in_thread
from rrdns.store.guard import guard

_log = logging.getLogger("rrdns.store")

_RETRY_SECONDS = 2.0
_RETRY_LARGE_SECONDS = 5.0


def log_write_error(path: Path, error_text: str | None) -> None:
    """Log why a file cannot be written or, if the error is None, that writing works again."""
    if error_text is None:
        _log.info("event=save_works_again file=%s", path)
    else:
        _log.warning("event=save_failed file=%s: %s", path, error_text)


class Saver[T]:
    """Saves the value that `take` returns after each change; to be used on one event loop.

    - `write` runs in a thread, because a disk may hang. It is retried if it raises.
    - `log` is called for the first failed write, and again when a write succeeds.
    - `pause_seconds` is the minimum time between writes.
    - `regular_seconds`, if given, is the interval for writes when nothing has changed.
    - `saved` is the last value written.
    - `trouble` is the current write error, if any.
    """

    def __init__(
        self,
        path: Path,
        take: Callable[[], T],
        write: Callable[[T], None],
        *,
        pause_seconds: float = 1.0,
        regular_seconds: float | None = None,
        log: Callable[[Path, str | None], None] = log_write_error,
    ) -> None:
        self.saved: T | None = None
        self.trouble: str | None = None
        self.path = path
        self._take = take
        self._write = write
        self.pause_seconds = pause_seconds
        self._regular_seconds = regular_seconds
        self._log = log
        self._retry_seconds = _RETRY_SECONDS
        self._in_thread = run_in_thread
        self._changed = asyncio.Event()
        self._skip_pause = asyncio.Event()
        self._is_dirty = False
        self._waiting: list[asyncio.Future[str | None]] = []
        # A thread that was stuck on the disk must not overwrite the result of a newer write.
        self._writing = threading.Lock()
        self._taken = self._written = 0

    def start(self, stack: AsyncExitStack) -> None:
        """Start the task that saves; closing `stack` stops it and writes pending changes."""
        task = asyncio.create_task(self._run(), name=f"save-{self.path.name}")
        stack.push_async_callback(self._finish, task)
        guard(self.path).rewrite = self.note_change

    def note_change(self) -> None:
        """Mark the state as changed, so that it is written soon."""
        self._is_dirty = True
        self._changed.set()

    def skip_pause(self) -> None:
        """End the current pause between writes or, if there is none, leave out the next one."""
        self._skip_pause.set()

    async def save(self) -> str | None:
        """Wait until the current state is written; return None, or the error message."""
        done: asyncio.Future[str | None] = asyncio.get_running_loop().create_future()
        self._waiting.append(done)
        self.note_change()
        return await done

    async def save_within(self, seconds: float) -> str | None:
        """Like `save`, but give up waiting for a disk that hangs; the error names the file."""
        try:
            async with asyncio.timeout(seconds):
                error_text = await self.save()
        except TimeoutError:
            return f"{self.path} was not written within {seconds:g} s"
        return None if error_text is None else f"{self.path}: {error_text}"

    async def _finish(self, task: asyncio.Task[None]) -> None:
        task.cancel()
        if self._is_dirty or self._regular_seconds is not None:
            await self._save()

    async def _run(self) -> None:
        while True:
            seconds = self._regular_seconds if self.trouble is None else self._retry_seconds
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._changed.wait()
            await self._save()
            with suppress(TimeoutError):
                async with asyncio.timeout(self.pause_seconds):
                    await self._skip_pause.wait()
            self._skip_pause.clear()

    async def _save(self) -> None:
        self._changed.clear()
        await self._save_value(self._take())

    async def _save_value(self, value: T) -> None:
        self._taken += 1
        count = len(self._waiting)
        error = await self._in_thread(self._write_if_newer, value, self._taken)
        if error is None:
            self.saved, self._is_dirty = value, self._changed.is_set()
        before, self.trouble = self.trouble, error
        guard(self.path).write_error = error
        if error != before:
            self._log(self.path, error)
        waiters, self._waiting = self._waiting[:count], self._waiting[count:]
        for each in waiters:
            if not each.done():
                each.set_result(error)

    def _write_if_newer(self, value: T, number: int) -> str | None:
        with self._writing:
            if number > self._written:
                try:
                    self._write(value)
                except Exception as error:
                    # Even an unexpected exception must not end the task that saves.
                    return getattr(error, "strerror", None) or repr(error)
                self._written = number
        return None


async def _no_wait() -> None:
    pass


class BackgroundSaver(Saver[Callable[[], None] | None]):
    """A saver for large files: it writes at low priority, and starts no write at shutdown.

    Before each write it awaits `settled` and then calls `take`, which returns a function that
    writes the file, or None if the file is up to date.
    """

    def __init__(
        self,
        path: Path,
        take: Callable[[], Callable[[], None] | None],
        settled: Callable[[], Awaitable[None]] = _no_wait,
    ) -> None:
        super().__init__(path, take, lambda write: write and write(), pause_seconds=0.0)
        self._retry_seconds, self._in_thread = _RETRY_LARGE_SECONDS, in_background
        self._settled = settled
        self._current_write: asyncio.Task[None] | None = None

    async def _finish(self, task: asyncio.Task[None]) -> None:
        task.cancel()
        if self._current_write is not None:
            await asyncio.wait({self._current_write})

    async def _save(self) -> None:
        await self._settled()
        self._changed.clear()
        if (write := self._take()) is not None or self._waiting:
            self._current_write = asyncio.create_task(self._save_value(write))
            await asyncio.shield(self._current_write)
