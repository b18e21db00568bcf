"""TCP queries without a precompiled reply are rationed, so that they do not delay the others."""

import asyncio
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

import pytest
from support.stages.tcp import MX1, SNAPSHOT, Stage, framed, message, opened, serving
from support.waiting import until
from support.wire.queries import make_query, opt
from support.worlds.tables import TCP4, expected

from rrdns.model.rrtypes import ANY
from rrdns.server import tcp as tcp_module
from rrdns.server import tcp_fairness as turns_module

MISSES_A_TURN, MISSES_AT_ONCE = 4, 2
MISS = make_query(MX1, ANY)


class Turns:
    """Counts the non-precompiled queries (misses) answered in each event loop iteration."""

    def __init__(self, stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
        self.misses: Counter[int] = Counter()
        self.number = 0
        self._loop = asyncio.get_running_loop()
        answer: Callable[..., bytes | None] = stage.server.misses.answer

        def counted(packet: bytes, slot: int, client: bytes, cookie_time: int) -> bytes | None:
            self.misses[self.number] += 1
            return answer(packet, slot, client, cookie_time)

        monkeypatch.setattr(stage.server.misses, "answer", counted)
        self._tick()

    def _tick(self) -> None:
        self.number += 1
        self._loop.call_soon(self._tick)


@pytest.fixture(autouse=True)
def _few_misses_a_turn(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(turns_module, "MISSES_A_TURN", MISSES_A_TURN)
    monkeypatch.setattr(tcp_module, "MISSES_AT_ONCE", MISSES_AT_ONCE)


@pytest.mark.parametrize("connections", [1, 3, 10])
async def test_all_connections_share_a_turn_s_misses(
    monkeypatch: pytest.MonkeyPatch, connections: int
) -> None:
    each = 50

    async with serving() as stage:
        peers = [await stage.connect() for _ in range(connections)]
        await opened(stage, connections)
        turns = Turns(stage, monkeypatch)
        for _, writer in peers:
            writer.write(framed(*(make_query(MX1, ANY, ident=ident) for ident in range(each))))
        for reader, _ in peers:
            for ident in range(each):
                assert (await message(reader))[:2] == ident.to_bytes(2, "big")
        assert sum(turns.misses.values()) == connections * each
        # The server's quota resets in the middle of an event loop iteration, so one iteration may
        # see up to two quotas.
        assert max(turns.misses.values()) <= 2 * MISSES_A_TURN
        assert len(turns.misses) >= connections * each / (2 * MISSES_A_TURN)


@pytest.mark.parametrize("rrtype", ["A", ANY], ids=["hit", "miss"])
async def test_clients_do_not_wait_for_the_misses_of_others(rrtype: str | int) -> None:
    flooding, each = 10, 500

    async with serving() as stage:
        floods = [await stage.connect_without_delay() for _ in range(flooding)]
        reader, writer = await stage.connect_without_delay()
        for _, flood in floods:
            flood.write(framed(*[MISS] * each))
        # `until` pauses for a time, in which a fast machine answers more of the flood.
        while not stage.server.misses.count:
            await asyncio.sleep(0)
        writer.write(framed(make_query(MX1, rrtype)))
        await message(reader)
        # A query with a precompiled reply waits one or two event loop iterations. Any other waits
        # until each flooding client has had its share.
        turns = 2 * flooding * MISSES_AT_ONCE / MISSES_A_TURN + 20
        assert stage.server.misses.count < turns * MISSES_A_TURN < flooding * each / 2
        for flooded, _ in floods:
            for _ in range(each):
                await message(flooded)


async def test_cookies_are_made_a_few_a_turn() -> None:
    snapshot = replace(SNAPSHOT, cookie_secrets=(bytes(16),))
    count = 200

    async with serving(snapshot=snapshot) as stage:
        reader, writer = await stage.connect()
        options = [b"\0\x0a\0\x08" + ident.to_bytes(8, "big") for ident in range(count)]
        packets = [
            make_query(MX1, tail=opt(options=option), ident=ident)
            for ident, option in enumerate(options)
        ]
        writer.write(framed(*packets))
        for ident in range(count):
            reply = await message(reader)
            assert reply[:2] == ident.to_bytes(2, "big")
            assert options[ident][4:] in reply
        assert stage.server.misses.count
        assert stage.server.executor.answered()


async def test_misses_and_hits_of_a_connection_keep_their_order(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        # An ANY query returns the addresses and advances their rotation, like an A query.
        kinds = ("A", ANY, "MX", "AAAA")
        packets = [make_query(MX1, rrtype, ident=7) for rrtype in kinds * 20]
        writer.write(framed(*packets))
        writer.write_eof()
        for number, packet in enumerate(packets):
            round_number, place = divmod(number, len(kinds))
            turn = 2 * round_number + place if place < 2 else round_number
            assert await message(reader) == expected(packet, SNAPSHOT, TCP4, turn)
        assert await reader.read() == b""


async def test_who_leaves_while_misses_wait_leaves_nothing_behind(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        writer.write(framed(*[MISS] * 500))
        await message(reader)
        writer.transport.abort()
        await until(lambda: not stage.server.connections, "the end of the connection")
        assert stage.server.misses.count < 500
        reader, writer = await stage.connect()
        writer.write(framed(MISS))
        await message(reader)


async def test_close_does_not_wait_for_misses(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        writer.write(framed(*[MISS] * 500))
        await message(reader)
        await stage.server.close()
        assert not stage.server.connections
        # A client whose queries were left unread may get a TCP reset instead of a clean close.
        with suppress(ConnectionResetError):
            await reader.read()
