"""Keeps a file of the state directory as new as the state, whatever the disk does."""

import asyncio
import logging
import threading
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from typing import Generic, TypeVar

from rrdns.process.threads import in_background, run_in_thread
from rrdns.store.guard import guard

_log = logging.getLogger("rrdns.store")

_RETRY_SECONDS = 2.0
_RETRY_LARGE_SECONDS = 5.0

T = TypeVar("T")


def log_trouble(path: Path, trouble: str | None) -> None:
    """Log why a file cannot be written, or with None that it can be written again."""
    if trouble is None:
        _log.info("event=save_works_again file=%s", path)
    else:
        _log.warning("event=save_failed file=%s: %s", path, trouble)


class Saver(Generic[T]):
    """Writes what `take` returns after each change; to be used on one event loop.

    `write` runs in a thread, because a disk may hang. If it raises, it is tried again, and `log`
    gets the first failure and the recovery. `saved` is what was written last, `trouble` what is
    wrong at the moment. Between two writes is a pause, and with `regular_seconds` there is also a
    write without a change.
    """

    def __init__(
        self,
        path: Path,
        take: Callable[[], T],
        write: Callable[[T], None],
        *,
        pause_seconds: float = 1.0,
        regular_seconds: float | None = None,
        log: Callable[[Path, str | None], None] = log_trouble,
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
        self._is_open = False
        self._waiting: list[asyncio.Future[str | None]] = []
        # A thread whose disk hung may wake after a newer one has written.
        self._writing = threading.Lock()
        self._taken = self._written = 0

    def start(self, stack: AsyncExitStack) -> None:
        """Write from now on; the last write is at the end."""
        task = asyncio.create_task(self._run(), name=f"save-{self.path.name}")
        stack.push_async_callback(self._finish, task)
        guard(self.path).rewrite = self.note_change

    def note_change(self) -> None:
        """Have the present state written soon."""
        self._is_open = True
        self._changed.set()

    async def save(self) -> str | None:
        """Return None once the present state is on the disk, or why it is not."""
        done: asyncio.Future[str | None] = asyncio.get_running_loop().create_future()
        self._waiting.append(done)
        self.note_change()
        return await done

    async def _finish(self, task: "asyncio.Task[None]") -> None:
        task.cancel()
        if self._is_open or self._regular_seconds is not None:
            await self._save()

    async def _run(self) -> None:
        while True:
            seconds = self._regular_seconds if self.trouble is None else self._retry_seconds
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._changed.wait()
            await self._save()
            await asyncio.sleep(self.pause_seconds)

    async def _save(self) -> None:
        self._changed.clear()
        await self._keep(self._take())

    async def _keep(self, value: T) -> None:
        self._taken += 1
        count = len(self._waiting)
        trouble = await self._in_thread(self._write_down, value, self._taken)
        if trouble is None:
            self.saved, self._is_open = value, self._changed.is_set()
        before, self.trouble = self.trouble, trouble
        guard(self.path).write_error = trouble
        if trouble != before:
            self._log(self.path, trouble)
        answered, self._waiting = self._waiting[:count], self._waiting[count:]
        for each in answered:
            if not each.done():
                each.set_result(trouble)

    def _write_down(self, value: T, number: int) -> str | None:
        with self._writing:
            if number > self._written:
                try:
                    self._write(value)
                except Exception as error:
                    # Also what nobody expects must not end the task that saves.
                    return getattr(error, "strerror", None) or repr(error)
                self._written = number
        return None


async def _at_once() -> None:
    pass


class BackgroundSaver(Saver[Callable[[], None] | None]):
    """For large files: they are written in spare time, and the end begins no write.

    `take` is called once `settled` has returned. It returns what writes the file, or None if the
    file is new enough.
    """

    def __init__(
        self,
        path: Path,
        take: Callable[[], Callable[[], None] | None],
        settled: Callable[[], Awaitable[None]] = _at_once,
    ) -> None:
        super().__init__(path, take, lambda write: write and write(), pause_seconds=0.0)
        self._retry_seconds, self._in_thread = _RETRY_LARGE_SECONDS, in_background
        self._settled = settled
        self._under_way: asyncio.Task[None] | None = None

    async def _finish(self, task: "asyncio.Task[None]") -> None:
        task.cancel()
        if self._under_way is not None:
            await asyncio.wait({self._under_way})

    async def _save(self) -> None:
        await self._settled()
        self._changed.clear()
        if (write := self._take()) is not None:
            self._under_way = asyncio.create_task(self._keep(write))
            await asyncio.shield(self._under_way)
