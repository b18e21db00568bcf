"""Runs work that may hang for ever, on a dead disk or an unread pipe, without delaying the rest.

It runs in a thread that can be left behind: nobody joins it, and a process that ends does not wait
for it. The threads of `asyncio.to_thread` are joined at the end, so they are for work that ends.
"""

import os
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any, ParamSpec, TypeVar

from rrdns.process.priority import be_patient

# The work still gets a tenth of a core that is never idle: while it holds the interpreter, the
# event loop may wait for it.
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
    # Commands read files with `Patience`, and have no event loop.
    import asyncio

    return await asyncio.wrap_future(start_thread(work, *args, **kwargs))


async def in_background(work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Return what long work returns, which gives way to the threads that answer.

    With one core, they would wait for its time slices, and a million domains take many.
    """

    def run() -> T:
        with suppress(OSError):
            # On Linux, a thread has a priority of its own.
            thread = threading.get_native_id()
            niceness = max(_NICENESS, os.getpriority(os.PRIO_PROCESS, thread))
            os.setpriority(os.PRIO_PROCESS, thread, niceness)
        be_patient()
        return work(*args, **kwargs)

    return await run_in_thread(run)


class Patience:
    """Runs one piece of work after the other in a thread, with a time limit for each.

    After a piece that took too long the thread is left behind, and the next piece gets a new one.
    Many quick pieces cost one thread. To be used from one thread.
    """

    def __init__(self) -> None:
        self._pieces: queue.SimpleQueue[Callable[[], None] | None] | None = None
        self._left: Future[Any] | None = None

    @property
    def hangs(self) -> bool:
        """Whether the last piece that took too long is still running."""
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
