import asyncio
import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

import pytest
from support.machines.gvisor import skip_in_gvisor
from support.stages.tcp import (
    MX1,
    SNAPSHOT,
    STRANGERS,
    big_snapshot,
    framed,
    message,
    opened,
    serving,
    short_packets,
)
from support.waiting import until
from support.wire.accepting import is_closed_by_server
from support.wire.queries import make_query
from support.worlds.tables import TCP4, TCP6, expected, rcode

from rrdns.executor.python import PythonExecutor
from rrdns.model.rrtypes import ANY, NOERROR
from rrdns.server import tcp as tcp_module
from rrdns.server.tcp import TcpServer
from rrdns.table.compiler import compile_table

# --- Answering queries over TCP ---------------------------------------------------------------


@pytest.mark.parametrize(
    ("address", "slot"), [("127.0.0.1", TCP4), pytest.param("::1", TCP6, marks=pytest.mark.ipv6)]
)
async def test_answers_hits_and_misses(kind: str, address: str, slot: int) -> None:
    async with serving(kind, address=address) as stage:
        reader, writer = await stage.connect()
        for name, rrtype in (("mx1.example.com.", "A"), ("alias.example.com.", "MX")):
            writer.write(framed(make_query(name, rrtype)))
            assert await message(reader) == expected(make_query(name, rrtype), SNAPSHOT, slot)
        assert stage.server.connections == 1
        assert stage.server.executor.answered() == {("A", NOERROR, slot): 1}
        assert stage.server.misses.answered == {("MX", NOERROR, slot): 1}


async def test_thousands_of_queries_in_one_write(kind: str) -> None:
    count = 20_000

    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        writer.write(framed(*(make_query(MX1, ident=ident) for ident in range(count))))
        for ident in range(count):
            assert (await message(reader))[:2] == ident.to_bytes(2, "big")


async def test_one_byte_at_a_time(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        packets = [make_query(MX1), b"", make_query("customer.test.", "MX")]
        for octet in framed(*packets):
            writer.write(bytes([octet]))
            await writer.drain()
            await asyncio.sleep(0)
        for packet in (packets[0], packets[2]):
            assert await message(reader) == expected(packet, SNAPSHOT, TCP4)
        assert short_packets(stage) == 1


async def test_lengths_that_lie(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        # If a length prefix is too small, the following bytes are read as the next prefix. If it is
        # too large, the server waits for more data.
        writer.write(struct.pack("!H", 5) + make_query(MX1)[:5] + framed(make_query(MX1)))
        assert await message(reader) == expected(make_query(MX1), SNAPSHOT, TCP4)
        writer.write(struct.pack("!H", 0xFFFF) + framed(make_query(MX1)))
        writer.write_eof()
        assert await reader.read() == b""
        assert short_packets(stage) == 1


async def test_the_largest_message_is_read_whole(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        packet = make_query(MX1, tail=bytes(65535 - len(make_query(MX1))), additional=0)
        writer.write(framed(packet, make_query(MX1)))
        assert rcode(await message(reader)) == 1
        assert rcode(await message(reader)) == NOERROR


async def test_a_half_closed_client_gets_all_its_answers(kind: str) -> None:
    count = 5000

    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        writer.write(framed(*(make_query(MX1, ident=ident) for ident in range(count))))
        writer.write_eof()
        for ident in range(count):
            assert (await message(reader))[:2] == ident.to_bytes(2, "big")
        assert await reader.read() == b""
        await until(lambda: not stage.server.connections, "the end of the connection")


async def test_publish_and_rotation_go_on_within_a_connection(kind: str) -> None:
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        for turn in range(6):
            writer.write(framed(make_query(MX1)))
            assert await message(reader) == expected(make_query(MX1), SNAPSHOT, TCP4, turn)
            stage.server.publish(compile_table(SNAPSHOT, turn + 2))
        assert sum(stage.server.executor.leads().values()) == 6


# --- Closed connections and internal errors ---------------------------------------------------


async def test_resets_leave_nothing_behind(kind: str) -> None:
    async with serving(kind) as stage:
        for _ in range(30):
            _, writer = await stage.connect()
            writer.write(framed(*[make_query(MX1)] * 50))
            linger = struct.pack("@ii", 1, 0)
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
            writer.transport.abort()
        reader, writer = await stage.connect()
        writer.write(framed(make_query(MX1)))
        assert rcode(await message(reader)) == NOERROR
        await until(lambda: stage.server.connections == 1, "the reset ones to go")
        # Connections that were reset no longer count against the per-client limit either.
        stage.server.set_limits(replace(STRANGERS, tcp_connections_per_client=2))
        reader, writer = await stage.connect()
        writer.write(framed(make_query(MX1)))
        assert rcode(await message(reader)) == NOERROR


async def test_a_fault_costs_one_answer_and_no_connection(
    kind: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    async with serving(kind) as stage:
        answer: Callable[..., bytes | None] = stage.server.misses.answer

        def faulty(packet: bytes, *args: Any) -> bytes | None:
            if packet[1] == 2:
                raise RuntimeError("a fault of ours")
            return answer(packet, *args)

        monkeypatch.setattr(stage.server.misses, "answer", faulty)
        reader, writer = await stage.connect()
        writer.write(framed(*(make_query(MX1, ANY, ident=ident) for ident in range(5))))
        assert [(await message(reader))[1] for _ in range(4)] == [0, 1, 3, 4]
        assert stage.server.dropped == {"error": 1}

    assert len(caplog.records) == 1


async def test_a_fault_of_the_executor_costs_one_answer_and_no_connection(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    async with serving() as stage:
        execute: Callable[..., bytes | None] = stage.server.executor.execute

        def faulty(packet: bytes, slot: int, client: bytes) -> bytes | None:
            if packet[1] == 2:
                raise RuntimeError("a fault of ours")
            return execute(packet, slot, client)

        monkeypatch.setattr(stage.server.executor, "execute", faulty)
        reader, writer = await stage.connect()
        writer.write(framed(*(make_query(MX1, ident=ident) for ident in range(5))))
        assert [(await message(reader))[1] for _ in range(4)] == [0, 1, 3, 4]
        assert stage.server.dropped == {"error": 1}

    assert len(caplog.records) == 1


async def test_close_answers_received_queries(kind: str) -> None:
    skip_in_gvisor("TCP delivery on loopback before send() returns")
    async with serving(kind) as stage:
        reader, writer = await stage.connect()
        await opened(stage, 1)
        writer.write(framed(*[make_query(MX1)] * 100))
        assert not writer.transport.get_write_buffer_size()
        await stage.server.close()
        for _ in range(100):
            assert rcode(await message(reader)) == NOERROR
        assert await reader.read() == b""
        assert not stage.server.connections
        with pytest.raises(ConnectionRefusedError):
            await stage.connect()


async def test_close_lets_a_slow_client_read_its_answers() -> None:
    snapshot = big_snapshot(200)
    packet = make_query("big.example.com.", "TXT")

    async with serving(snapshot=snapshot) as stage:
        reader, writer = await stage.connect()
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writer.write(framed(*[packet] * 200))
        (connection,) = await opened(stage, 1)
        await until(lambda: connection._waits_for_client, "a full buffer")
        closing = asyncio.create_task(stage.server.close())
        writer.transport.resume_reading()  # type: ignore[attr-defined]
        assert await message(reader) == expected(packet, snapshot, TCP4)
        with suppress(ConnectionResetError):
            await reader.read()
        await closing
        assert not stage.server.connections


async def test_close_does_not_wait_for_a_client_that_does_not_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(tcp_module, "CLOSE_SECONDS", 0.1)

    async with serving(snapshot=big_snapshot(200)) as stage:
        _, writer = await stage.connect(receive_bytes=4096)
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writer.write(framed(*[make_query("big.example.com.", "TXT")] * 1500))
        (connection,) = await opened(stage, 1)
        await until(lambda: connection._waits_for_client, "a full buffer")
        await stage.server.close()
        assert not stage.server.connections


async def test_a_server_that_never_started_closes() -> None:
    await TcpServer(STRANGERS, PythonExecutor(compile_table(SNAPSHOT, 1))).close()


@pytest.mark.parametrize("iterations", range(6))
async def test_close_ends_a_connection_that_is_being_accepted(kind: str, iterations: int) -> None:
    async with serving(kind) as stage:
        with socket.create_connection(stage.place) as client:
            for _ in range(iterations):
                await asyncio.sleep(0)
            await stage.server.close()
            assert is_closed_by_server(client)
