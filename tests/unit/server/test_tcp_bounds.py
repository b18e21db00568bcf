import asyncio
from collections.abc import Callable

import pytest
from support.stages.clocks import in_idle_time
from support.stages.tcp import (
    MX1,
    STRANGERS,
    big_snapshot,
    framed,
    is_cut,
    message,
    opened,
    serving,
)
from support.waiting import until
from support.wire.queries import make_query
from support.worlds.tables import TCP4, expected, rcode

from rrdns.model.rrtypes import ANY, NOERROR
from rrdns.model.settings import Limits
from rrdns.server import tcp as tcp_module
from rrdns.server.tcp_fairness import MISSES_AT_ONCE, Turns

# --- Idle timeouts and connection limits ------------------------------------------------------


@in_idle_time
async def test_a_client_that_never_reads_is_bounded_and_cut(monkeypatch) -> None:
    monkeypatch.setattr(tcp_module, "_SWEEP_SECONDS", 0.05)
    limits = Limits(exempt=(), tcp_idle_timeout_seconds=0.3)
    async with serving(limits=limits, snapshot=big_snapshot(200)) as stage:
        _, writer = await stage.connect(receive_bytes=4096)
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        queries = framed(*[make_query("big.example.com.", "TXT")] * 1500)
        assert len(queries) < 65536
        for _ in range(50):
            writer.write(queries)
        (connection,) = await opened(stage, 1)
        held = 0
        while stage.server.connections:
            held = max(held, connection._transport.get_write_buffer_size())
            assert len(connection._pending) <= 2 * 65538
            await asyncio.sleep(0.01)
        assert 65536 < held <= 65536 + 2 * 65537
        assert stage.server.dropped == {"tcp_idle": 1}


async def test_a_slow_reader_gets_everything(kind: str) -> None:
    snapshot = big_snapshot(200)
    packet = make_query("big.example.com.", "TXT")
    wanted = expected(packet, snapshot, TCP4)

    async with serving(kind, snapshot=snapshot) as stage:
        reader, writer = await stage.connect(receive_bytes=4096)
        writer.write(framed(*[packet] * 400))
        writer.write_eof()
        for _ in range(400):
            assert await message(reader) == wanted
        assert await reader.read() == b""


async def test_idle_connections_are_cut_and_busy_ones_stay(
    kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tcp_module, "_SWEEP_SECONDS", 0.05)

    async with serving(kind) as stage:
        silent, _ = await stage.connect()
        dripping, drips = await stage.connect()
        await opened(stage, 2)
        stage.server.set_limits(Limits(exempt=(), tcp_idle_timeout_seconds=0.5))
        ended = asyncio.gather(silent.read(), dripping.read(), return_exceptions=True)
        # Trickling single bytes does not count as activity, so the idle timeout still applies.
        while not ended.done():
            drips.write(b"\0")
            await asyncio.sleep(0.02)
        assert not stage.server.connections
        # Ignore the drop reason "short": only the compiled loops count the trickled bytes as
        # too-short messages here.
        cut = {reason: n for reason, n in stage.server.dropped.items() if reason != "short"}
        assert cut == {"tcp_idle": 2}
        stage.server.set_limits(STRANGERS)
        busy, writer = await stage.connect()
        writer.write(framed(make_query(MX1)))
        await message(busy)
        assert stage.server.connections == 1


async def test_who_waits_for_an_answer_is_not_idle(
    kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    turns: list[Callable[[], None]] = []
    monkeypatch.setattr(Turns, "wait", lambda _, go_on: turns.append(go_on))
    # Disable the scheduler, so that the queries that the compiled loops queue stay unanswered.
    monkeypatch.setattr("support.stages.tcp.MissScheduler", lambda _: None)

    async with serving(kind) as stage:
        server = stage.server

        def idle() -> int:
            server.cut_idle()
            return int(server.dropped["tcp_idle"])

        waiting, writer = await stage.connect()
        # Send enough non-precompiled queries to make one wait: the asyncio server answers a few
        # immediately, the compiled loops none.
        misses = 1 if kind == "native" else MISSES_AT_ONCE + 1
        writer.write(framed(*[make_query(MX1, ANY)] * misses))
        await until(lambda: turns or (kind == "native" and not server.sleep()), "a miss to wait")
        server.set_limits(Limits(exempt=(), tcp_idle_timeout_seconds=0.05))
        silent, _ = await stage.connect()
        await until(lambda: idle() == 1, "the younger one to be cut")
        assert await is_cut(silent)
        if kind == "native":
            assert server.answer_miss()
        else:
            turns.pop()()
        for _ in range(misses):
            assert rcode(await message(waiting)) == NOERROR
        await until(lambda: idle() == 2, "the older one to be cut")
        assert await is_cut(waiting)


async def test_at_the_limit_the_longest_idle_one_is_closed(kind: str) -> None:
    async with serving(kind, limits=Limits(exempt=(), tcp_connections=3)) as stage:
        peers = []
        for count in range(1, 4):
            peers.append(await stage.connect())
            await opened(stage, count)
        # Use the first connection, so that the second has been idle longest. Query twice: the
        # second answer proves that the first was recorded as activity.
        for _ in range(2):
            peers[0][1].write(framed(make_query(MX1)))
            await message(peers[0][0])
        fresh, writer = await stage.connect()
        writer.write(framed(make_query(MX1)))
        await message(fresh)
        assert await is_cut(peers[1][0])
        for reader, writer in (peers[0], peers[2]):
            writer.write(framed(make_query(MX1)))
            assert rcode(await message(reader)) == NOERROR
        assert stage.server.connections == 3
        dropped = stage.server.dropped["tcp_limit"]
        assert dropped == 1
        stage.server.set_limits(Limits(exempt=(), tcp_connections=1))
        _, writer = await stage.connect()
        await until(lambda: stage.server.connections == 1, "the lower limit")
        await until(lambda: stage.server.dropped["tcp_limit"] == 4, "three to be cut")


async def test_one_client_has_its_share(kind: str) -> None:
    async with serving(kind, limits=Limits(exempt=(), tcp_connections_per_client=2)) as stage:
        first, second = await stage.connect(), await stage.connect()
        await opened(stage, 2)
        third, _ = await stage.connect()
        assert await is_cut(third)
        assert stage.server.dropped == {"tcp_client_limit": 1}
        other, writer = await stage.connect("127.0.0.2")
        writer.write(framed(make_query(MX1)))
        assert rcode(await message(other)) == NOERROR
        first[1].close()
        await until(lambda: stage.server.connections == 2, "one closed")
        again, writer = await stage.connect()
        writer.write(framed(make_query(MX1)))
        assert rcode(await message(again)) == NOERROR
        del second


async def test_exempt_networks_have_no_share(kind: str) -> None:
    async with serving(kind, limits=Limits(tcp_connections_per_client=1)) as stage:
        for _ in range(5):
            reader, writer = await stage.connect()
            writer.write(framed(make_query(MX1)))
            assert rcode(await message(reader)) == NOERROR
        assert stage.server.connections == 5
        assert not stage.server.dropped
