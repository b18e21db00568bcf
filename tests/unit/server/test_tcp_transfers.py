"""Zone transfers over TCP: a slow reader gets the complete zone and delays no other client."""

import asyncio
import errno
import logging
import socket
import time
from functools import cache

import dns.edns
import dns.message
import dns.rcode
import pytest
from support.machines.gvisor import skip_in_gvisor
from support.stages.clocks import in_idle_time
from support.stages.secondaries import FLEET, RING, signed, transferable
from support.stages.tcp import Stage, big_snapshot, framed, is_cut, message, opened, serving
from support.waiting import until
from support.wire.queries import make_query
from support.worlds.tables import TCP4, expected

from rrdns.dns.tsig import Chain
from rrdns.features.secondaries.contents import records, zone_at
from rrdns.model.names import from_text
from rrdns.model.settings import Limits
from rrdns.server import tcp as tcp_module
from rrdns.server import tcp_transfers as transfers_module
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

TEXTS = 25_000
BIG = transferable(big_snapshot(TEXTS))


@cache
def big_table() -> Table:
    return compile_table(BIG, 1)


async def received(reader: asyncio.StreamReader, query: dns.message.Message) -> bool:
    """Read a signed transfer of the large test zone; return whether it has exactly its records."""
    zone = zone_at(BIG, from_text("example.com."))
    assert zone is not None
    left = 2 + sum(len(rrset.rdatas) for _, rrset in records(BIG, zone))
    chain = Chain(FLEET, query.mac or b"")
    while left > 0:
        reply = chain.verify(await message(reader), int(time.time()))
        assert reply is not None
        left -= int.from_bytes(reply[6:8], "big")
    return not left


async def begun(
    stage: Stage, query: dns.message.Message, receive_bytes: int = 0
) -> asyncio.StreamReader:
    reader, writer = await stage.connect(receive_bytes=receive_bytes)
    writer.write(framed(query.to_wire()))
    return reader


async def test_a_large_zone_arrives_whole_and_signed(kind: str) -> None:
    async with serving(kind, table=big_table()) as stage:
        query = signed("example.com", "AXFR")
        reader = await begun(stage, query)
        assert await received(reader, query)
        assert stage.server.misses.transferred == {("axfr", "ok"): 1}


async def test_answers_do_not_wait_for_transfers(kind: str) -> None:
    async with serving(kind, table=big_table()) as stage:
        query = signed("example.com", "AXFR")
        readers = [await begun(stage, query, receive_bytes=4096) for _ in range(20)]
        reader, writer = await stage.connect()
        packet = make_query("mx1.example.com.")
        for _ in range(100):
            writer.write(framed(packet))
            assert len(await message(reader)) == len(expected(packet, BIG, TCP4) or b"")
        assert not stage.server.misses.transferred
        # All the transfers continue concurrently.
        assert [await message(each) for each in readers]


async def test_a_connection_may_request_several_zones_and_other_queries(kind: str) -> None:
    async with serving(kind, snapshot=transferable(big_snapshot(1000), None)) as stage:
        reader, writer = await stage.connect()
        transfers = [dns.message.make_query("example.com", "AXFR") for _ in range(3)]
        other = dns.message.make_query("mx1.example.com", "A")
        writer.write(framed(*(each.to_wire() for each in (*transfers, other))))
        writer.write_eof()
        soas = dict.fromkeys((each.id for each in transfers), 0)
        others = 0
        while frame := await reader.read(2):
            octets = int.from_bytes(frame + await reader.readexactly(2 - len(frame)), "big")
            reply = dns.message.from_wire(await reader.readexactly(octets), one_rr_per_rrset=True)
            if reply.id == other.id:
                others += 1
            else:
                soas[reply.id] += sum(record.rdtype == 6 for record in reply.answer)
        assert list(soas.values()) == [2, 2, 2]
        assert others == 1


async def test_a_query_after_an_oversized_request_is_answered(kind: str) -> None:
    # The first 4096 bytes form a complete request; the server ignores the rest of the message.
    padding = dns.edns.GenericOption("65001", bytes(4052))
    request = dns.message.make_query("example.com", "AXFR", use_edns=0, options=[padding])
    wire = request.to_wire(max_size=65535)
    assert len(wire) == 4096
    other = dns.message.make_query("mx1.example.com", "A")
    async with serving(kind, snapshot=transferable(big_snapshot(1), None)) as stage:
        reader, writer = await stage.connect()
        writer.write(framed(wire + b"\xff" * 30_000, other.to_wire()))
        idents = []
        while other.id not in idents:
            idents.append(int.from_bytes((await message(reader))[:2], "big"))
        assert set(idents) == {request.id, other.id}
        assert stage.server.misses.transferred == {("axfr", "ok"): 1}


async def test_an_oversized_message_aborts_its_transfer(caplog: pytest.LogCaptureFixture) -> None:
    ours, theirs = socket.socketpair()
    with theirs:
        transport, _ = await asyncio.get_running_loop().create_connection(
            asyncio.Protocol, sock=ours
        )
        transfers_module.Transfers().begin(transport, b"client", iter([bytes(65_536)]))
        await until(transport.is_closing, "the end of the connection")
    assert "event=transfer_failed" in caplog.text


async def test_a_snapshot_stays_as_it_was_when_the_transfer_began() -> None:
    async with serving(table=big_table()) as stage:
        query = signed("example.com", "AXFR")
        reader = await begun(stage, query, receive_bytes=4096)
        await until(lambda: stage.server.transfers._open, "the transfer to begin")
        stage.server.misses.snapshot = transferable(big_snapshot(1))
        assert await received(reader, query)


@in_idle_time
async def test_who_takes_nothing_is_cut_and_who_reads_slowly_is_not(
    kind: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    skip_in_gvisor("TIOCOUTQ on TCP sockets")
    monkeypatch.setattr(tcp_module, "_SWEEP_SECONDS", 0.05)
    async with serving(kind, table=big_table()) as stage:
        slow = signed("example.com", "AXFR")
        reader = await begun(stage, slow, receive_bytes=4096)
        _, writer = await stage.connect(receive_bytes=4096)
        writer.transport.pause_reading()  # type: ignore[attr-defined]
        writer.write(framed(signed("example.com", "AXFR").to_wire()))
        # The compiled loops follow the real clock, until they hand a transfer to the event loop.
        await until(lambda: len(stage.server.transfers._open) == 2, "both transfers")
        stage.server.set_limits(Limits(exempt=(), tcp_idle_timeout_seconds=0.6))
        while stage.server.connections == 2:
            await reader.readexactly(2000)
            await asyncio.sleep(0.05)
        assert stage.server.dropped == {"tcp_idle": 1}
        await until(lambda: stage.server.misses.transferred, "the end of the transfer")
        assert stage.server.misses.transferred == {("axfr", "cut"): 1}
        assert await reader.readexactly(100_000)
    assert "event=transfer_refused client=127.0.0.1 zone=example.com. kind=axfr" in caplog.text


async def test_idle_connections_are_closed_after_a_transfer_without_tiocoutq(kind, monkeypatch):
    def refuse(*_):
        raise OSError(errno.ENOTTY, "Inappropriate ioctl for device")

    monkeypatch.setattr(transfers_module.fcntl, "ioctl", refuse)
    monkeypatch.setattr(tcp_module, "_SWEEP_SECONDS", 0.05)
    patient = Limits(exempt=(), tcp_idle_timeout_seconds=600)
    async with serving(kind, limits=patient, table=big_table()) as stage:
        query = signed("example.com", "AXFR")
        secondary = await begun(stage, query)
        assert await received(secondary, query)
        stage.server.set_limits(Limits(exempt=(), tcp_idle_timeout_seconds=0.1))
        assert await is_cut(secondary)
        later, _ = await stage.connect()
        assert await is_cut(later)


async def test_a_client_that_reads_the_end_of_a_transfer_is_not_idle():
    ours, theirs = socket.socketpair()
    with theirs:
        transport, _ = await asyncio.get_running_loop().create_connection(
            asyncio.Protocol, sock=ours
        )
        transfers, written = transfers_module.Transfers(), []

        def messages():
            yield bytes(1000)
            written.append(True)

        transfers.begin(transport, b"client", messages())
        await until(lambda: written, "all messages are written")
        transfers.is_taking(transport)
        assert len(theirs.recv(2000)) == 1002
        assert [transfers.is_taking(transport) for _ in range(2)] == [True, False]
        assert not transfers.finish(transport)
        transport.close()


async def test_too_many_transfers_of_one_client_must_wait(
    kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(transfers_module, "MAX_PER_CLIENT", 2)
    async with serving(kind, table=big_table()) as stage:
        query = signed("example.com", "AXFR")
        for _ in range(2):
            await begun(stage, query, receive_bytes=4096)
        await until(lambda: len(stage.server.transfers._open) == 2, "two transfers")
        reader = await begun(stage, query)
        reply = dns.message.from_wire(await message(reader), keyring=RING, request_mac=query.mac)
        assert reply.rcode() == dns.rcode.SERVFAIL
    # The per-client transfer counts keep no entries for disconnected clients.
    assert not stage.server.transfers._clients


async def test_a_fault_of_ours_ends_one_transfer(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    async with serving(table=big_table()) as stage:
        reader, _ = await stage.connect()
        (connection,) = await opened(stage, 1)

        def broken() -> object:
            yield b"first"
            raise RuntimeError("ours")

        stage.server.transfers.begin(connection._transport, b"", broken())
        assert await message(reader) == b"first"
        assert await is_cut(reader)
    assert "event=transfer_failed" in caplog.text


async def test_refusals_are_logged_with_a_rate_limit(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.WARNING)
    async with serving(table=big_table()) as stage:
        reader, writer = await stage.connect()
        for _ in range(30):
            writer.write(framed(dns.message.make_query("example.com", "AXFR").to_wire()))
            assert (await message(reader))[3] & 15 == dns.rcode.REFUSED
        assert stage.server.misses.transferred == {("axfr", "refused"): 30}
        lines = [line for line in caplog.messages if "event=transfer_refused" in line]
        assert len(lines) == 10
        assert "no entry in transfers.secondaries matches this address and key" in lines[0]
        stage.server.misses._refusals._began_at = 0.0
        writer.write(framed(dns.message.make_query("example.com", "AXFR").to_wire()))
        await message(reader)
    assert "event=transfers_refused more=20" in caplog.messages
