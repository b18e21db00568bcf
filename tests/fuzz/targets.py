"""Fuzz targets that check the invariants of parsing, answering, rate limiting and TCP framing."""

import asyncio
import struct
from collections import Counter
from pathlib import Path
from typing import Any

import dns.message
from golden.case import DIRECTORY
from support.stages.executors import BUILT

from fuzz.inputs import NOW
from rrdns.config.files.loader import load
from rrdns.dns.options import QueryContext, Transport, cookie_time
from rrdns.dns.query import limit_bytes, scan
from rrdns.dns.responder import respond
from rrdns.executor.python import PythonExecutor
from rrdns.executor.rate_limit import RateLimiter
from rrdns.model.names import Name
from rrdns.model.rrtypes import NOERROR, NXDOMAIN, SERVFAIL
from rrdns.model.settings import Limits
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot
from rrdns.server.tcp import TcpServer, _Connection
from rrdns.table.compiler import compile_table
from rrdns.table.table import SLOTS

_CLIENTS = (bytes([192, 0, 2, 1]), bytes([127, 0, 0, 1]), bytes(15) + b"\1", bytes(16))
_IPV4_TCP = 2


class Turns:
    """A round-robin counter per host and type that advances like an executor's."""

    def __init__(self) -> None:
        self._steps: Counter[tuple[Name, int]] = Counter()

    def __call__(self, host: Name, rrtype: int) -> int:
        self._steps[host, rrtype] += 1
        return self._steps[host, rrtype] - 1


def golden_snapshot(path: Path = DIRECTORY / "golden.yaml") -> Snapshot:
    """Return the golden cases' zones and profiles."""
    return make_snapshot(load(path).config, {})


class PacketTarget:
    """Feeds one packet to the parser, the responder, the executors and the rate limiter.

    The executors are reused, to check that state from one packet never affects another's answer.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        table = compile_table(snapshot, 1)
        self._executors = [make(table) for make in BUILT]
        self._rotation = Turns()
        self._limiter = RateLimiter(table, 5, 2, (), lambda _query, _client: False, Counter())
        self.misses = self.hits = 0

    def __call__(self, data: bytes) -> None:
        """Check one input; any exception is a failure."""
        how, packet = data[0] if data else 0, data[1:]
        slot, client = how & 3, _CLIENTS[(how & 1) * 2 + (how >> 2 & 1)]
        unix_now = NOW + (how >> 3) * 20
        context = QueryContext(Transport(SLOTS[slot][0]), client, cookie_time(unix_now))
        query = scan(packet)
        assert (query is None) == (len(packet) < 12 or packet[2] >= 0x80)
        reply = respond(packet, self._snapshot, context, rotation=self._rotation)
        for executor in self._executors:
            executor.set_time(unix_now)
            said = executor.execute(packet, slot, client)
            if said is None:
                self.misses += 1
                said = respond(packet, self._snapshot, context, rotation=executor.turn)
            else:
                self.hits += 1
            assert said == reply
        assert (reply is None) == (query is None)
        if reply is None or query is None:
            return
        most = 65535
        if context.transport is Transport.UDP:
            most = limit_bytes(query.edns, self._snapshot.udp_payload)
        check_reply(packet, reply, most)
        assert reply[12 : 12 + len(query.question)] == query.question
        limited = self._limiter.limit(client, packet, reply, how)
        if limited is not None:
            check_reply(packet, limited, most)
            assert len(limited) <= len(reply)


def check_reply(packet: bytes, reply: bytes, most_bytes: int) -> None:
    """Check the invariants of every reply, including that dnspython can parse all of it."""
    assert 12 <= len(reply) <= most_bytes
    assert reply[:2] == packet[:2]
    assert reply[2] & 0xF8 == packet[2] & 0x78 | 0x80
    assert not reply[3] & 0xF0
    rcode = reply[3] & 15
    assert rcode != SERVFAIL
    assert rcode in (NOERROR, NXDOMAIN) or reply[6:8] == b"\0\0"
    # Clear the opcode, because dnspython interprets the sections of an UPDATE differently.
    message = dns.message.from_wire(reply[:2] + bytes([reply[2] & 0x87]) + reply[3:])
    assert len(message.question) == int.from_bytes(reply[4:6], "big") <= 1
    if message.flags & dns.flags.TC:
        assert not message.answer + message.authority + message.additional


class _Wire(asyncio.Transport):
    """A fake TCP transport that records what the server writes, and sometimes stops reading."""

    def __init__(self) -> None:
        super().__init__()
        self.written = bytearray()
        self._reading = asyncio.Event()
        self._reading.set()
        self.closing = False

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return ("127.0.0.1", 1) if name == "peername" else default

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        pass

    def write(self, data: Any) -> None:
        self.written += data

    def pause_reading(self) -> None:
        self._reading.clear()

    def resume_reading(self) -> None:
        self._reading.set()

    async def readable(self) -> None:
        """Wait until the server reads."""
        await self._reading.wait()

    def is_closing(self) -> bool:
        return self.closing

    def abort(self) -> None:
        self.closing = True

    def close(self) -> None:
        self.closing = True


class StreamTarget:
    """Feeds a TCP client's byte stream, in chunks, to the server's framing and query handling."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._server = TcpServer(Limits(), PythonExecutor(compile_table(snapshot, 1)))
        self._rotation = Turns()
        self._loop = asyncio.new_event_loop()

    def close(self) -> None:
        """Close the event loop."""
        self._loop.close()

    def __call__(self, data: bytes) -> None:
        """Check one input; any exception is a failure."""
        self._loop.run_until_complete(self._feed(data[0] if data else 0, data[1:]))

    async def _feed(self, how: int, stream: bytes) -> None:
        server = self._server
        server.executor.set_time(NOW)
        wire, connection = _Wire(), _Connection(server, _IPV4_TCP)
        connection.connection_made(wire)
        octets = 1 + how % 64 if how & 0x40 else 512 + how
        for start in range(0, len(stream), octets):
            piece = stream[start : start + octets]
            if how & 0x80:
                connection.pause_writing()
                await asyncio.sleep(0)
                connection.resume_writing()
            await wire.readable()
            connection.get_buffer(-1)[: len(piece)] = piece
            connection.buffer_updated(len(piece))
        await wire.readable()
        assert not wire.closing
        assert bytes(wire.written) == self._expected(stream)
        connection.eof_received()
        connection.connection_lost(None)
        assert not server.connections
        assert not server.dropped

    def _expected(self, stream: bytes) -> bytes:
        context = QueryContext(Transport.TCP, bytes([127, 0, 0, 1]), NOW)
        said = b""
        while len(stream) >= 2:
            end = 2 + int.from_bytes(stream[:2], "big")
            if end > len(stream):
                break
            reply = respond(stream[2:end], self._snapshot, context, rotation=self._rotation)
            if reply is not None:
                said += struct.pack("!H", len(reply)) + reply
            stream = stream[end:]
        return said
