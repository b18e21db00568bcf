"""Runs work that may hang forever, on a dead disk or an unread pipe, without blocking the caller.

The work runs in a daemon thread that can be abandoned: it is never joined, not even at exit.
`asyncio.to_thread` joins its threads at exit, so it only suits work that is sure to finish.
"""

import logging
import os
import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any
lazy import asyncio

# At this niceness, background work still gets a tenth of a busy core. It must not starve, because
# the event loop waits while it holds the GIL.
_NICENESS = 10
_RETRY_SECONDS = 0.5

THREAD_SHORTAGE = (
    "cannot start a thread: raise the limit on tasks (TasksMax, ulimit -u or the container's PID"
    " limit), or lower server.udp_workers"
)

_log = logging.getLogger("rrdns")
# One entry for each call of `run_in_thread` that waits until a thread can be started.
_waiting: list[None] = []


def is_thread_shortage(error: BaseException) -> bool:
    """Return whether an exception means that the system has refused to start a thread."""
    return isinstance(error, RuntimeError) and str(error) == "can't start new thread"


def is_waiting_for_thread() -> bool:
    """Return whether some work is delayed because no thread can be started."""
    return bool(_waiting)


def start_thread[**P, T](work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> Future[T]:
    """Start `work` in a thread of its own. Raises RuntimeError if no thread can be started."""
    future: Future[T] = Future()

    def run() -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(work(*args, **kwargs))
            except BaseException as error:
                future.set_exception(error)

    threading.Thread(target=run, name="worker", daemon=True).start()
    return future


async def run_in_thread[**P, T](work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Run `work` in a thread and return its result; a cancelled call abandons the thread.

    While no thread can be started, the call waits, as it would for a disk that hangs.
    """
    start = partial(_try_to_start, partial(work, *args, **kwargs))
    if (future := start()) is None:
        if not _waiting:
            _log.error("event=shortage: %s", THREAD_SHORTAGE)
        _waiting.append(None)
        try:
            while (future := start()) is None:  # noqa: ASYNC110 - there is no event to wait for
                await asyncio.sleep(_RETRY_SECONDS)
        finally:
            _waiting.pop()
    return await asyncio.wrap_future(future)


def _try_to_start[T](work: Callable[[], T]) -> Future[T] | None:
    try:
        return start_thread(work)
    except RuntimeError as error:
        if is_thread_shortage(error):
            return None
        raise


async def in_background[**P, T](work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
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


class ThreadPool(ThreadPoolExecutor):
    """An executor for `asyncio.to_thread` whose work queues up while no thread can be started.

    The standard one raises RuntimeError instead, which ends the task that called it.
    """

    def __init__(self) -> None:
        super().__init__()
        # Start the first thread now, so that there is always one to take the queued work.
        self.submit(int).result()

    def _adjust_thread_count(self) -> None:
        try:
            super()._adjust_thread_count()
        except RuntimeError as error:
            if not (self._threads and is_thread_shortage(error)):
                raise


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

    def run[**P, T](
        self, seconds: float, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Return the result of `work`; raises TimeoutError after `seconds`."""
        future: Future[T] = Future()

        def piece() -> None:
            try:
                future.set_result(work(*args, **kwargs))
            except BaseException as error:
                future.set_exception(error)

        if self._pieces is None:
            pieces: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
            threading.Thread(target=_work_off, args=(pieces,), name="worker", daemon=True).start()
            self._pieces = pieces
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


def _work_off(pieces: queue.SimpleQueue[Callable[[], None] | None]) -> None:
    while (piece := pieces.get()) is not None:
        piece()
