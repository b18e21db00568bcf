"""Behaviour specific to the compiled TCP loops; other TCP tests run against both servers."""

import asyncio
import errno
import os
import resource
import socket
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from support.machines.gvisor import skip_in_gvisor
from support.stages.tcp import (
    MX1,
    big_snapshot,
    framed,
    is_cut,
    message,
    opened,
    serving,
)
from support.waiting import until
from support.wire.queries import make_query
from support.worlds.tables import TCP4, rcode

from rrdns.model.rrtypes import ANY, NOERROR
from rrdns.model.settings import Limits


async def test_a_client_that_never_reads_is_not_read_and_cut(monkeypatch) -> None:
    monkeypatch.setattr("rrdns.server.tcp._SWEEP_SECONDS", 1.0)
    limits = Limits(exempt=(), tcp_idle_timeout_seconds=0.5)
    async with serving("native", limits, big_snapshot(200)) as stage:
        _, writer = await stage.connect(receive_bytes=4096)
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writer.transport.set_write_buffer_limits(high=0)
        asked = framed(*[make_query("big.example.com.", "TXT")] * 100)
        while stage.server.connections or not stage.server.dropped["tcp_idle"]:
            if writer.transport.get_write_buffer_size() < len(asked):
                writer.write(asked)
            await asyncio.sleep(0.005)
        # Each reply is 50 KiB, so the server stopped answering after a few had filled the buffers.
        assert stage.server.executor.answered()["TXT", NOERROR, TCP4] < 50


async def test_shedding_closes_the_longest_idle_ones() -> None:
    async with serving("native") as stage:
        peers = []
        for count in range(1, 4):
            peers.append(await stage.connect())
            await opened(stage, count)
        stage.server.shed(2)
        assert stage.server.connections == 1
        assert await is_cut(peers[0][0])
        assert await is_cut(peers[1][0])
        await _answers(peers[2])
        assert stage.server.dropped == {"tcp_limit": 2}


async def test_clients_who_leave_or_are_cut_while_their_miss_waits() -> None:
    async with serving("native") as stage:
        gone, cut = await stage.connect(), await stage.connect()
        for _, writer in (gone, cut):
            writer.write(framed(*[make_query(MX1, ANY)] * 200))
        await until(lambda: stage.server.misses.count, "the first miss")
        gone[1].transport.abort()
        stage.server.shed(2)
        await until(lambda: not stage.server.connections, "both to be gone")
        await _answers(await stage.connect())


async def test_a_client_that_was_cut_keeps_no_place_in_the_line_of_misses() -> None:
    async with serving("native") as stage:
        server, answer_miss = stage.server, stage.server.answer_miss
        # Simulate a flood, in which queries without a precompiled reply get no CPU time.
        server.answer_miss, server.sleep = lambda: False, lambda: True
        before = _sockets()
        for _ in range(20):
            _, writer = await stage.connect()
            writer.write(framed(make_query(MX1, ANY)))
        await until(lambda: server.connections == 20, "all clients")
        server.shed(20)
        # Allow for 20 more sockets than before, because the client sides stay open.
        await until(
            lambda: not answer_miss() and _sockets() <= before + 20,
            "the server's descriptors to be closed",
        )
        assert server.misses.count == 0


@pytest.mark.parametrize("threads", [1, 2])
async def test_without_a_descriptor_a_client_waits_until_there_is_one(threads):
    skip_in_gvisor("an accept() that keeps the connection queued after EMFILE")
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    errors: list[object] = []

    def free_some(_loop: asyncio.AbstractEventLoop, context: dict[str, object]) -> None:
        errors.append(context["exception"])
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))

    async with serving("native", threads=threads) as stage:
        asyncio.get_running_loop().set_exception_handler(free_some)
        with socket.socket() as knocking:
            lowest_free = os.dup(knocking.fileno())
            os.close(lowest_free)
            resource.setrlimit(resource.RLIMIT_NOFILE, (lowest_free, hard))
            try:
                knocking.connect(stage.place)
                await until(lambda: stage.server.connections, "the connection")
            finally:
                resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
        assert [error.errno for error in errors if isinstance(error, OSError)] == [errno.EMFILE]
        for _ in range(3):
            reader, writer = await stage.connect()
            writer.write(framed(make_query(MX1, ANY)))
            assert await message(reader)


async def test_another_thread_reads_the_drops_while_a_new_reason_comes() -> None:
    class Growing(Counter[str]):
        def items(self) -> Any:
            for item in super().items():
                self["error"] += 1
                yield item

    async with serving("native") as stage:
        stage.server.limiter.cuts = Growing(tcp_idle=2)
        assert stage.server.dropped["tcp_idle"] == 2


def _sockets() -> int:
    return sum(path.is_socket() for path in Path("/proc/self/fd").iterdir())


async def _answers(peer: tuple[asyncio.StreamReader, asyncio.StreamWriter]) -> None:
    peer[1].write(framed(make_query(MX1)))
    assert rcode(await message(peer[0])) == NOERROR


@pytest.mark.parametrize("ready", ["before", "after", "never"])
async def test_a_stop_sends_a_deferred_reply_that_is_ready_and_closes(ready) -> None:
    senders = []
    async with serving("native") as stage:
        stage.server.misses.take_later = lambda: senders.append
        reader, writer = await stage.connect()
        writer.write(framed(make_query(MX1, ANY)))
        await until(lambda: senders, "the deferred query")
        if ready == "before":
            senders[0](b"reply")
        await stage.server.close()
        if ready == "after":
            senders[0](b"reply")
        assert await reader.read() == (framed(b"reply") if ready == "before" else b"")
