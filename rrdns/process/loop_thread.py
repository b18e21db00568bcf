"""A lane: an event loop in a thread of its own, for clients that must not delay the main one.

The main event loop publishes verdicts and obeys operators. What strangers can keep busy runs beside
it: the interpreter changes between the threads every half a millisecond.
"""

import asyncio
import signal
import threading
from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from rrdns.process.spare_descriptors import Spare

P = ParamSpec("P")
T = TypeVar("T")


class EventLoopThread:
    """An event loop that runs from `start` to `stop`; all methods are for the main one.

    `shed` is called on the lane when it has no descriptor left; see `Spare`.
    """

    def __init__(self, name: str, shed: Callable[[int], None]) -> None:
        self._name = name
        self._spare = Spare(shed)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._is_over = False

    async def start(self) -> None:
        """Start the thread and its loop."""
        self._loop = loop = asyncio.new_event_loop()
        threading.Thread(target=_run, args=(loop,), name=self._name, daemon=True).start()
        await self.run(_call(self._spare.start))

    async def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the lane and return its result."""
        assert self._loop is not None  # noqa: S101 - after `start`
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    def call(self, function: Callable[P, object], *args: P.args, **kwargs: P.kwargs) -> None:
        """Call a function on the lane soon; several calls keep their order.

        Before the start it is called at once: nobody else uses what belongs to the lane. After the
        end it is not called: a reload may still be under way then.
        """
        if self._loop is None:
            function(*args, **kwargs)
        elif not self._is_over:
            self._loop.call_soon_threadsafe(lambda: function(*args, **kwargs))

    async def stop(self) -> None:
        """End the loop; its tasks must have ended before."""
        assert self._loop is not None  # noqa: S101 - after `start`
        await self.run(_call(self._spare.stop))
        await self.run(self._loop.shutdown_default_executor())
        self._is_over = True
        self._loop.call_soon_threadsafe(self._loop.stop)


async def _call(function: Callable[[], object]) -> None:
    function()


def _run(loop: asyncio.AbstractEventLoop) -> None:
    # Signals are for the main thread and would only wake this one.
    signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    asyncio.set_event_loop(loop)
    try:
        loop.run_forever()
    finally:
        loop.close()
