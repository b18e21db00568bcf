"""Tests the event loop that runs in its own thread, and the order of calls on it."""

import asyncio
import threading
import time

from rrdns.process.loop_thread import EventLoopThread


async def test_work_runs_in_the_thread_in_the_order_of_the_calls() -> None:
    loop_thread, done = EventLoopThread("a thread", lambda _: None), list[object]()

    async def where() -> str:
        done.append("work")
        return threading.current_thread().name

    # Before the thread starts, a call runs directly in the caller's thread.
    loop_thread.call(done.append, "before")
    assert done == ["before"]
    await loop_thread.start()
    loop_thread.call(done.append, "one")
    loop_thread.call(done.append, "two")
    assert await loop_thread.run(where()) == "a thread"
    assert done == ["before", "one", "two", "work"]
    await loop_thread.stop()
    # Wait until the thread has closed its event loop, which may happen after `stop` returns.
    deadline = time.monotonic() + 60
    while (
        loop_thread._loop is not None
        and not loop_thread._loop.is_closed()
        and time.monotonic() < deadline
    ):
        await asyncio.sleep(0.001)
    loop_thread.call(done.append, "after")
    assert done == ["before", "one", "two", "work"]
    # Calls that arrive after the loop has stopped are dropped without an error.
    loop_thread.call(done.append, "late")
    assert done == ["before", "one", "two", "work"]
