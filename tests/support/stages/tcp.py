"""A DNS-over-TCP server on loopback, with clients that are closed when it stops."""

import asyncio
import socket
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from typing import Any

from rrdns.executor.python import PythonExecutor
from rrdns.model.names import from_text
from rrdns.model.rrtypes import TXT
from rrdns.model.settings import Limits
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset
from rrdns.server.miss_scheduler import MissScheduler
from rrdns.server.tcp import TcpServer, _Connection
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table
from support.machines.ports import free_port
from support.stages.executors import require_native
from support.waiting import until
from support.worlds.tables import TCP4, TCP6, usual

_, SNAPSHOT, _TABLE = usual()
MX1 = from_text("mx1.example.com.")
DEADLINE_SECONDS = 60.0
STRANGERS = Limits(exempt=())

Peer = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Stage:
    """A TCP server on a free loopback port, with clients that are closed when it stops."""

    def __init__(self, server: Any, place: tuple[str, int]) -> None:
        self.server = server
        self.place = place
        self._writers: list[asyncio.StreamWriter] = []

    async def connect(self, source: str | None = None, receive_bytes: int = 0) -> Peer:
        sock = socket.socket(socket.AF_INET6 if ":" in self.place[0] else socket.AF_INET)
        sock.setblocking(False)
        if receive_bytes:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        if source is not None:
            sock.bind((source, 0))
        try:
            await asyncio.get_running_loop().sock_connect(sock, self.place)
        except OSError:
            sock.close()
            raise
        return await self._open(sock)

    async def connect_without_delay(self) -> Peer:
        """Connect to the Python server through a socket pair, which delivers data as it is sent.

        Over loopback, data can arrive any number of event loop iterations later, as in gVisor.
        """
        ours, theirs = socket.socketpair()
        await asyncio.get_running_loop().connect_accepted_socket(
            lambda: _Connection(self.server, TCP4), theirs
        )
        return await self._open(ours)

    async def _open(self, sock: socket.socket) -> Peer:
        reader, writer = await asyncio.open_connection(sock=sock)
        self._writers.append(writer)
        return reader, writer

    async def close(self) -> None:
        for writer in self._writers:
            writer.transport.abort()
        await self.server.close()
        await asyncio.sleep(0)


def make_server(kind: str, limits: Limits, table: Table, threads: int = 2) -> Any:
    """Return a TCP server, not yet started; `kind` is "python" or "native"."""
    if kind == "python":
        return TcpServer(limits, PythonExecutor(table))
    require_native()
    from rrdns.executor._native import NativeTable
    from rrdns.server.native_tcp import NativeTcpServer

    return NativeTcpServer(limits, NativeTable(table), 0, threads)


@asynccontextmanager
async def serving(
    kind: str = "python",
    limits: Limits = STRANGERS,
    snapshot: Snapshot = SNAPSHOT,
    address: str = "127.0.0.1",
    threads: int = 2,
    table: Table | None = None,
) -> AsyncIterator[Stage]:
    """Serve `snapshot`, or a `table` that is already compiled."""
    if table is None:
        table = _TABLE if snapshot is SNAPSHOT else compile_table(snapshot, 1)
    server = make_server(kind, limits, table, threads)
    listener = socket.create_server(
        (address, free_port(address)), family=socket.AF_INET6 if ":" in address else socket.AF_INET
    )
    await server.start([(listener, TCP6 if ":" in address else TCP4)])
    stage = Stage(server, listener.getsockname()[:2])
    miss_scheduler = MissScheduler([server]) if kind == "native" else None
    try:
        async with asyncio.timeout(DEADLINE_SECONDS):
            yield stage
    finally:
        if miss_scheduler is not None:
            miss_scheduler.close()
        await stage.close()


def framed(*packets: bytes) -> bytes:
    return b"".join(struct.pack("!H", len(packet)) + packet for packet in packets)


async def message(reader: asyncio.StreamReader) -> bytes:
    async with asyncio.timeout(DEADLINE_SECONDS):
        return await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big"))


async def is_cut(reader: asyncio.StreamReader) -> bool:
    with suppress(ConnectionResetError):
        async with asyncio.timeout(DEADLINE_SECONDS):
            return await reader.read() == b""
    return True


def big_snapshot(texts: int) -> Snapshot:
    """The snapshot with `texts` strings of 255 octets at big.example.com."""
    apex = from_text("example.com.")
    zone = SNAPSHOT.zones[apex]
    rrset = RRset(TXT, 60, tuple(b"\xff" + b"%0255d" % number for number in range(texts)))
    rrsets = {**zone.contents.rrsets, b"\3big": {TXT: rrset}}
    zone = replace(zone, contents=replace(zone.contents, rrsets=rrsets))
    return replace(SNAPSHOT, zones={**SNAPSHOT.zones, apex: zone})


async def opened(stage: Stage, count: int) -> list[Any]:
    """Wait for `count` connections; return those that the event loop serves."""
    await until(lambda: stage.server.connections == count, f"{count} connections")
    return list(stage.server.limiter.open)


def short_packets(stage: Stage) -> int:
    """The number of packets that were too short for an answer."""
    server = stage.server
    return int(server.misses.dropped["short"] + server.dropped["short"])
