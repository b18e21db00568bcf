"""An event loop in a thread of its own: what runs on it, and in which order."""

import asyncio
import threading
import time

from rrdns.process.loop_thread import Lane


async def test_work_runs_on_the_lane_in_the_order_of_the_calls() -> None:
    lane, done = Lane("a lane", lambda _: None), list[object]()

    async def where() -> str:
        done.append("work")
        return threading.current_thread().name

    # Nobody else uses what belongs to it yet.
    lane.call(done.append, "before")
    assert done == ["before"]
    await lane.start()
    lane.call(done.append, "one")
    lane.call(done.append, "two")
    assert await lane.run(where()) == "a lane"
    assert done == ["before", "one", "two", "work"]
    await lane.stop()
    # The thread may still close the loop.
    deadline = time.monotonic() + 60
    while lane._loop is not None and not lane._loop.is_closed() and time.monotonic() < deadline:
        await asyncio.sleep(0.001)
    lane.call(done.append, "after")
    assert done == ["before", "one", "two", "work"]
    # What is still under way elsewhere at the end harms nothing.
    lane.call(done.append, "late")
    assert done == ["before", "one", "two", "work"]
