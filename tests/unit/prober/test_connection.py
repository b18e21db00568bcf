"""Tests a probe's TCP connection: deadlines, delayed writes, and errors."""

import asyncio
import gc
import threading
from collections.abc import Callable
from contextlib import AsyncExitStack
from functools import partial

import pytest
from support.machines.ports import free_port
from support.smtp.fake_servers import GOOD, peer, script, silent, target
from support.stages.clocks import fast_forward, in_idle_time
from support.waiting import until

from rrdns.model.targets import Reason
from rrdns.prober.connection import Link
from rrdns.prober.probe import probe

MUCH = bytes(range(256)) * 40_000


class Owner:
    """Owns a probe connection (`Link`), and records its callbacks."""

    def __init__(self, port: int, on_data: Callable[[bytes], None] | None = None) -> None:
        self.connected = asyncio.Event()
        self.data = bytearray()
        self.link = Link(target(port), self.connected.set, on_data or self.data.extend)


async def test_unsent_data_is_written_later() -> None:
    heard, whole = bytearray(), asyncio.Event()

    async def slow(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while len(heard) < 3 * len(MUCH):
            heard.extend(await reader.read(100_000))
            await asyncio.sleep(0)
        whole.set()

    async with peer(slow) as port:
        owner = Owner(port)
        owner.link.open()
        await owner.connected.wait()
        for _ in range(3):
            owner.link.send(MUCH)
        await whole.wait()
        owner.link.close()
        await owner.link.ended()
    assert heard == MUCH * 3


@in_idle_time
async def test_a_deadline_can_be_moved_both_ways() -> None:
    async with peer(silent) as port:
        loop = asyncio.get_running_loop()
        owner = Owner(port)
        owner.link.set_deadline(loop.time() + 0.05)
        owner.link.open()
        await owner.connected.wait()
        later = loop.time() + 0.3
        owner.link.set_deadline(later)
        with pytest.raises(TimeoutError):
            await owner.link.ended()
        assert loop.time() == pytest.approx(later)
        owner.link.close()

    async with peer(silent) as port:
        loop = asyncio.get_running_loop()
        owner = Owner(port)
        owner.link.set_deadline(loop.time() + 100)
        owner.link.open()
        owner.link.set_deadline(loop.time() + 0.05)
        with pytest.raises(TimeoutError):
            await owner.link.ended()
        assert loop.time() == pytest.approx(later + 0.05)
        owner.link.close()


@in_idle_time
async def test_a_link_that_was_closed_fails_no_more() -> None:
    async with peer(silent) as port:
        loop = asyncio.get_running_loop()
        owner = Owner(port)
        owner.link.set_deadline(loop.time() + 0.05)
        owner.link.open()
        await owner.connected.wait()
        owner.link.close()
        owner.link.close()
        await fast_forward(0.1)
        await owner.link.ended()


async def test_a_callback_exception_reaches_the_waiting_task() -> None:
    async def greets(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"220 mx\r\n")
        await reader.read()

    def fail(data: bytes) -> None:
        raise RuntimeError(f"a bug at {data!r}")

    async with peer(greets) as port:
        owner = Owner(port, fail)
        owner.link.open()
        with pytest.raises(RuntimeError, match="a bug at b'220 mx"):
            await owner.link.ended()
        owner.link.close()


async def test_a_deadline_passes_while_something_is_computed() -> None:
    enough = threading.Event()
    results: list[bool] = []
    async with peer(silent) as port:
        owner = Owner(port)
        owner.link.open()
        await owner.connected.wait()
        owner.link.compute(partial(enough.wait, 20), results.append)
        ended = asyncio.create_task(owner.link.ended())
        owner.link.set_deadline(asyncio.get_running_loop().time())
        await until(owner.link._ended.done, "the deadline")
        # `ended` must wait for the worker thread, because the caller may then reuse objects that
        # the thread is using.
        assert not ended.done()
        enough.set()
        with pytest.raises(TimeoutError):
            await ended
        owner.link.close()
    assert results == []


async def test_a_connection_that_fails_at_once_is_closed() -> None:
    # A TCP connect to the broadcast address fails at once. A leaked socket would raise a warning,
    # which fails the test.
    result = await probe(target(25, address="255.255.255.255"))
    assert (result.reason, result.phase) == (Reason.LOCAL, "connect")


@pytest.mark.parametrize("listens", [True, False], ids=["good", "refused"])
async def test_probes_leave_nothing_to_the_garbage_collector(listens: bool) -> None:
    async with AsyncExitStack() as stack:
        good = peer(script(*GOOD))
        port = await stack.enter_async_context(good) if listens else free_port()
        await probe(target(port))
        gc.collect()
        gc.disable()
        gc.set_debug(gc.DEBUG_SAVEALL)
        try:
            for _ in range(20):
                await probe(target(port))
            gc.collect()
            # Look only for garbage from rrdns: the fake mail server in this process leaves
            # reference cycles of its own.
            left = [type(each) for each in gc.garbage]
            assert [kind for kind in left if kind.__module__.startswith("rrdns")] == []
            assert OSError not in {kind.__base__ for kind in left}
        finally:
            gc.set_debug(0)
            gc.garbage.clear()
            gc.enable()
