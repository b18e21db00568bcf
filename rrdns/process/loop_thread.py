"""An event loop in its own thread, for network clients that must not delay the main loop.

The main event loop publishes health states and handles operator commands. Work that untrusted
clients can trigger runs in such a thread instead; the GIL switches threads every 0.5 ms.
"""

import asyncio
import signal
import threading
from collections.abc import Callable, Coroutine
from typing import Any

from rrdns.process.spare_descriptors import SpareDescriptors


class EventLoopThread:
    """An event loop in its own thread; call all methods from the main event loop.

    `shed` is called in that thread to close idle connections when file descriptors run out; see
    `SpareDescriptors`.
    """

    def __init__(self, name: str, shed: Callable[[int], None]) -> None:
        self._name = name
        self._spare = SpareDescriptors(shed)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_over = False

    async def start(self) -> None:
        """Start the thread and its loop; raises RuntimeError if no thread can be started.

        This never suspends, so a cancellation cannot leave the thread half started.
        """
        loop = asyncio.new_event_loop()
        # The main loop's hooks report failed tasks and timers: see `TaskWatch`.
        loop.set_task_factory(asyncio.get_running_loop().get_task_factory())
        loop.set_exception_handler(asyncio.get_running_loop().get_exception_handler())
        loop.call_soon(self._spare.start)
        try:
            threading.Thread(target=_run, args=(loop,), name=self._name, daemon=True).start()
        except RuntimeError:
            loop.close()
            raise
        self._loop = loop

    async def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on this thread's loop and return its result."""
        assert self._loop is not None  # noqa: S101 - after `start`
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    def call[**P](self, function: Callable[P, object], *args: P.args, **kwargs: P.kwargs) -> None:
        """Schedule a call on this thread's loop; calls run in the order they were scheduled.

        Before `start` the function is called directly, which is safe as no thread runs yet. After
        `stop` the call is dropped, because a reload may still be in progress during shutdown.
        """
        if self._loop is None:
            function(*args, **kwargs)
        elif not self._is_over:
            self._loop.call_soon_threadsafe(lambda: function(*args, **kwargs))

    async def stop(self) -> None:
        """Stop the event loop; the caller must have ended its tasks first."""
        assert self._loop is not None  # noqa: S101 - after `start`
        await self.run(_call(self._spare.stop))
        await self.run(self._loop.shutdown_default_executor())
        self._is_over = True
        self._loop.call_soon_threadsafe(self._loop.stop)


async def _call(function: Callable[[], object]) -> None:
    function()


def _run(loop: asyncio.AbstractEventLoop) -> None:
    # Block signals in this thread: the main thread handles them, and they would only wake this one.
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    asyncio.set_event_loop(loop)
    try:
        loop.run_forever()
    finally:
        loop.close()
