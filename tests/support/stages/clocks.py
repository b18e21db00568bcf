"""Event loop clocks that make a test of a timeout independent of the machine's speed."""

import asyncio
import selectors

import pytest


class _IdleSelector(selectors.DefaultSelector):
    now = 0.0
    jobs = 0

    def select(self, timeout=None):
        events = super().select(timeout)
        if not events and not self.jobs:
            self.now += timeout or 0.0
        return events


class _IdleLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock advances only when the loop has waited for a timer in vain.

    Computing takes no time on this clock, also in the loop's executor, and neither does a pause of
    the process. A peer that runs in the same loop therefore beats any timeout. One in another
    thread or process may not.
    """

    def __init__(self):
        self._idle = _IdleSelector()
        super().__init__(self._idle)

    def time(self):
        return self._idle.now

    def run_in_executor(self, executor, func, *args):
        job = super().run_in_executor(executor, func, *args)
        self._idle.jobs += 1
        job.add_done_callback(self._end_job)
        return job

    def _end_job(self, _job):
        self._idle.jobs -= 1


IDLE_TIME = ("asyncio", {"loop_factory": _IdleLoop})
# Marks a test, or as `pytestmark` a file, to run in an `_IdleLoop`.
in_idle_time = pytest.mark.parametrize("anyio_backend", [IDLE_TIME], ids=["idle-time"])


async def fast_forward(seconds):
    """Advance the running loop's clock without waiting, and run the timers that become due.

    A test sets a long timeout, waits until its peer hangs, and then lets the timeout expire.
    """
    loop = asyncio.get_running_loop()
    has_passed, clock = asyncio.Event(), loop.time
    loop.call_later(seconds, has_passed.set)
    loop.time = lambda: clock() + seconds
    await has_passed.wait()
