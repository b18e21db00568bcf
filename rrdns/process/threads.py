"""Runs work that may hang forever, on a dead disk or an unread pipe, without blocking the caller.

The work runs in a daemon thread that can be abandoned: it is never joined, not even at exit.
`asyncio.to_thread` joins its threads at exit, so it only suits work that is sure to finish.
"""

import os
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, ParamSpec, TypeVar

# At this niceness, background work still gets a tenth of a busy core. It must not starve, because
# the event loop waits while it holds the GIL.
_NICENESS = 10

P = ParamSpec("P")
T = TypeVar("T")


def start_thread(work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> Future[T]:
    """Start `work` in a thread of its own."""
    future: Future[T] = Future()

    def run() -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(work(*args, **kwargs))
            except BaseException as error:
                future.set_exception(error)

    threading.Thread(target=run, name="worker", daemon=True).start()
    return future


async def run_in_thread(work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Run `work` in a thread and return its result; a cancelled call abandons the thread."""
    # Imported late: CLI commands use this module without an event loop.
    import asyncio

    return await asyncio.wrap_future(start_thread(work, *args, **kwargs))


async def in_background(work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Run long work in a low-priority thread, and return its result.

    At normal priority on a single core, the threads that answer queries would have to wait for its
    time slices, and loading a million domains takes many of them.
    """

    def run() -> T:
        with suppress(OSError):
            # On Linux each thread has its own nice value, so this lowers the priority of this
            # thread only.
            thread = threading.get_native_id()
            niceness = max(_NICENESS, os.getpriority(os.PRIO_PROCESS, thread))
            os.setpriority(os.PRIO_PROCESS, thread, niceness)
        return work(*args, **kwargs)

    return await run_in_thread(run)


class TimeoutRunner:
    """Runs calls one at a time in a helper thread, with a timeout for each.

    After a timeout the thread is abandoned, and the next call gets a new one. Otherwise the thread
    is reused. This class is not thread-safe.
    """

    def __init__(self) -> None:
        self._pieces: queue.SimpleQueue[Callable[[], None] | None] | None = None
        self._left: Future[Any] | None = None

    @property
    def hangs(self) -> bool:
        """Whether the last call that timed out is still running."""
        return self._left is not None and not self._left.done()

    def run(self, seconds: float, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Return the result of `work`; raises TimeoutError after `seconds`."""
        future: Future[T] = Future()

        def piece() -> None:
            try:
                future.set_result(work(*args, **kwargs))
            except BaseException as error:
                future.set_exception(error)

        if self._pieces is None:
            self._pieces = queue.SimpleQueue()
            start_thread(_work_off, self._pieces)
        self._pieces.put(piece)
        try:
            return future.result(seconds)
        except TimeoutError:
            if not future.done():
                self._left = future
                self.close()
            raise

    def close(self) -> None:
        """End the thread when its work is done."""
        if self._pieces is not None:
            self._pieces.put(None)
            self._pieces = None


def _work_off(pieces: "queue.SimpleQueue[Callable[[], None] | None]") -> None:
    while (piece := pieces.get()) is not None:
        piece()
