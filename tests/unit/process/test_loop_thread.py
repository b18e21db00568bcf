"""An event loop in a thread of its own: what runs on it, and in which order."""

import asyncio
import threading
import time

from rrdns.process.loop_thread import EventLoopThread


async def test_work_runs_in_the_thread_in_the_order_of_the_calls() -> None:
    loop_thread, done = EventLoopThread("a thread", lambda _: None), list[object]()

    async def where() -> str:
        done.append("work")
        return threading.current_thread().name

    # Nobody else uses what belongs to it yet.
    loop_thread.call(done.append, "before")
    assert done == ["before"]
    await loop_thread.start()
    loop_thread.call(done.append, "one")
    loop_thread.call(done.append, "two")
    assert await loop_thread.run(where()) == "a thread"
    assert done == ["before", "one", "two", "work"]
    await loop_thread.stop()
    # The thread may still close the loop.
    deadline = time.monotonic() + 60
    while (
        loop_thread._loop is not None
        and not loop_thread._loop.is_closed()
        and time.monotonic() < deadline
    ):
        await asyncio.sleep(0.001)
    loop_thread.call(done.append, "after")
    assert done == ["before", "one", "two", "work"]
    # What is still under way elsewhere at the end harms nothing.
    loop_thread.call(done.append, "late")
    assert done == ["before", "one", "two", "work"]
