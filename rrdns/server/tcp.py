"""DNS over TCP (RFC 7766): pipelined, length-prefixed messages, with bounded resource use.

All connections share one receive buffer. Each connection stores the queries from one receive call,
at most one incomplete message, and the replies that its client has not read yet. If too many
replies are unread, the connection stops reading and answering until the client catches up.
"""

import asyncio
import contextlib
import ipaddress
import socket
import struct
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from rrdns.model.settings import Limits
from rrdns.process.listeners import stop_accepting
from rrdns.server.connection_limits import ConnectionLimiter
from rrdns.server.loops import Executor
from rrdns.server.misses import Later, Misses
from rrdns.server.tcp_fairness import MISSES_AT_ONCE, Turns
from rrdns.server.tcp_transfers import Transfers

# The receive buffer is small, so that a pipelining client gets about 100 queries answered before
# other clients are served.
_RECEIVE_BYTES = 4 * 1024
_LAST_BYTES = 64 * 1024
_WRITE_HIGH_BYTES = 64 * 1024
_PLANS_A_TURN = 16
# No valid query is longer; the rest of a longer message is ignored.
_QUERY_BYTES = 4096
_SWEEP_SECONDS = 1.0
CLOSE_SECONDS = 1.0
_prefix = struct.Struct("!H").pack


class TransferHandover(NamedTuple):
    """A connection in the middle of a transfer, as `TcpServer.take_over` gets it.

    The client must get the bytes `unsent`, then the message `first`, then the messages of `rest`.
    `unread` has the bytes that were received but not yet parsed.
    """

    unsent: bytes
    first: bytes
    rest: Iterator[bytes]
    unread: bytes


class TcpServer:
    """Accepts connections on several sockets, answers them, and limits their number.

    It has its own `executor`, so its address rotation is independent of the UDP loops'.
    """

    def __init__(self, limits: Limits, executor: Executor) -> None:
        self.executor = executor
        self.executor.set_time(time.time())
        self.misses = Misses(executor.table.snapshot, self.executor.turn)
        self.misses.adopt(executor.table)
        self.transfers = Transfers()
        self.misses.is_busy = self.transfers.is_busy
        self.limiter = ConnectionLimiter(limits)
        self.buffer = memoryview(bytearray(_RECEIVE_BYTES))
        self._servers: list[asyncio.Server] = []
        self.turns = Turns(lambda: self.executor.allow_plans(_PLANS_A_TURN))
        self.executor.allow_plans(_PLANS_A_TURN)
        self._sweeper: asyncio.Task[None] | None = None
        self._arriving: set[asyncio.Task[Any]] = set()
        self.set_limits(limits)

    @property
    def connections(self) -> int:
        """The number of open connections."""
        return len(self.limiter.open)

    @property
    def dropped(self) -> Counter[str]:
        """The number of aborted connections and unanswered packets, by reason."""
        return self.limiter.cuts

    @property
    def progress(self) -> int | None:
        """A liveness counter for servers with their own thread; None here, as this has none."""
        return None

    def set_limits(self, limits: Limits) -> None:
        """Set new limits; excess connections are closed only when new ones arrive."""
        self.limiter.limits = limits

    async def start(self, listeners: Sequence[tuple[socket.socket, int]]) -> None:
        """Start accepting on listening sockets, each paired with its (transport, family) slot."""
        loop = asyncio.get_running_loop()
        for listener, slot in listeners:
            server = await loop.create_server(
                lambda slot=slot: _Connection(self, slot),  # type: ignore[misc]
                sock=listener,
                backlog=511,
            )
            self._servers.append(server)
        self._sweeper = asyncio.create_task(self._sweep(), name="tcp-sweep")

    async def close(self) -> None:
        """Stop accepting, answer the queries already received, and close after the replies.

        A client that does not read its replies is disconnected after a second.
        """
        await stop_accepting(*self._servers)
        if self._sweeper is not None:
            self._sweeper.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await self._sweeper
        # Enlarge the buffer to read all pending queries at once. The event loop needs one iteration
        # to poll and one to read.
        self.buffer = memoryview(bytearray(_LAST_BYTES))
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        await self.limiter.close(CLOSE_SECONDS)
        await asyncio.sleep(0)

    def publish(self, table: Any) -> None:
        """Answer from `table` from now on; it must be prepared for this type of executor."""
        self.executor.adopt(table)
        self.misses.adopt(self.executor.table)

    def take_over(self, connection: socket.socket, slot: int, begun: TransferHandover) -> None:
        """Take over a connection that was accepted elsewhere and is in the middle of a transfer."""
        loop = asyncio.get_running_loop()
        task = loop.create_task(
            loop.connect_accepted_socket(lambda: _Connection(self, slot, begun), connection)
        )
        self._arriving.add(task)
        task.add_done_callback(self._arriving.discard)

    def shed(self, count: int) -> None:
        """Close `count` connections to free descriptors, the longest idle ones first."""
        self.limiter.shed(count)

    def note_fault(self, packet: bytes) -> None:
        """Count and log the current exception, which left this packet unanswered."""
        self.limiter.cuts["error"] += 1
        self.misses.complain(packet)

    async def _sweep(self) -> None:
        while True:
            await asyncio.sleep(_SWEEP_SECONDS)
            self.executor.set_time(time.time())
            self.cut_idle()

    def cut_idle(self) -> None:
        """Close the connections that have been idle for too long."""
        self.limiter.cut_idle()


class _Connection(asyncio.BufferedProtocol):
    """One client: reads messages, and writes answers in the order in which they are ready."""

    def __init__(self, server: TcpServer, slot: int, begun: TransferHandover | None = None) -> None:
        self._server = server
        self._slot = slot
        self._begun = begun
        self._pending = b""
        self._waits_for_client = False
        self._waits_for_turn = False
        self._client = bytes(4)
        self._transport: asyncio.Transport
        self._address = ""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)  # noqa: S101  (what the loop passes)
        self._transport = transport
        peer = transport.get_extra_info("peername")
        self._address = peer[0].partition("%")[0] if peer else "0.0.0.0"  # noqa: S104
        self._client = ipaddress.ip_address(self._address).packed
        transport.set_write_buffer_limits(high=_WRITE_HIGH_BYTES)
        if not self._server.limiter.admit(self, self._address):
            transport.abort()
        elif self._begun is not None:
            self._pending = self._begun.unread
            self._write([self._begun.unsent, _prefix(len(self._begun.first)), self._begun.first])
            self._server.transfers.begin(transport, self._client, self._begun.rest)
            self._begun = None
            self._work()

    def get_buffer(self, sizehint: int) -> memoryview:  # noqa: ARG002
        return self._server.buffer

    def buffer_updated(self, nbytes: int) -> None:
        received = self._server.buffer[:nbytes].tobytes()
        self._pending = self._pending + received if self._pending else received
        self._work()

    def _work(self) -> None:
        """Answer the complete messages received so far, until the write buffer is full.

        After `MISSES_AT_ONCE` table misses, the remaining messages wait while other clients are
        served.
        """
        # Hot path: `_may_go_on` is checked again only after a write, not for each query.
        server, data, slot, client = self._server, self._pending, self._slot, self._client
        execute = server.executor.execute
        start = written = misses = 0
        replies: list[bytes] = []
        goes_on = self._may_go_on()
        while goes_on and start + 2 <= len(data):
            end = start + 2 + (data[start] << 8 | data[start + 1])
            if end > len(data):
                break
            packet = data[start + 2 : end]
            if len(packet) > _QUERY_BYTES:
                packet = packet[:_QUERY_BYTES]
            try:
                reply = execute(packet, slot, client)
                if reply is None:
                    if misses == MISSES_AT_ONCE or server.turns.is_over:
                        self._wait_for_turn()
                        break
                    misses += 1
                    server.turns.note_miss()
                    reply = server.misses.answer(packet, slot, client, server.executor.cookie_time)
                    if (rest := server.misses.take_rest()) is not None:
                        server.transfers.begin(self._transport, client, rest)
                    if (answer_later := server.misses.take_later()) is not None:
                        start = end
                        self._wait(answer_later)
                        break
            except Exception:
                # A bug costs the client this answer, not its connection.
                server.note_fault(packet)
                reply = None
            start = end
            if reply is None:
                continue
            size = len(reply)
            replies += (_prefix(size), reply)
            written += 2 + size
            if written > _WRITE_HIGH_BYTES:
                self._write(replies)
                replies, written = [], 0
                goes_on = self._may_go_on()
        self._pending = data[start:]
        if replies:
            self._write(replies)

    def _may_go_on(self) -> bool:
        return not (self._waits_for_client or self._waits_for_turn or self._transport.is_closing())

    def _wait_for_turn(self) -> None:
        """Pause this connection until other work on the event loop has had its turn."""
        self._waits_for_turn = True
        self._transport.pause_reading()
        self._server.turns.wait(self._take_turn)

    def _wait(self, answer_later: Later) -> None:
        """Pause this connection until a deferred reply is ready."""
        self._waits_for_turn = True
        self._transport.pause_reading()
        loop = asyncio.get_running_loop()

        def go_on(reply: bytes) -> None:
            loop.call_soon_threadsafe(self._end_wait, reply)

        answer_later(go_on)

    def _end_wait(self, reply: bytes) -> None:
        if not self._transport.is_closing():
            self._write([_prefix(len(reply)), reply])
            self._take_turn()

    def _take_turn(self) -> None:
        self._waits_for_turn = False
        self._go_on()

    def _go_on(self) -> None:
        if self._may_go_on():
            self._work()
            if self._may_go_on():
                self._transport.resume_reading()

    def _write(self, replies: list[bytes]) -> None:
        # Only a completed query counts as activity, so a client cannot avoid the idle timeout by
        # trickling bytes.
        self._server.limiter.active(self)
        self._transport.write(b"".join(replies))

    def pause_writing(self) -> None:
        self._waits_for_client = True
        self._transport.pause_reading()

    def resume_writing(self) -> None:
        self._waits_for_client = False
        if self._transport.is_closing():
            return
        self._server.limiter.active(self)
        self._server.transfers.go_on(self._transport)
        self._go_on()

    def is_busy(self) -> bool:
        """Return whether a reply is pending or the client is reading a transfer (so not idle)."""
        return self._waits_for_turn or self._server.transfers.is_taking(self._transport)

    def eof_received(self) -> bool:
        # Keep a half-closed connection open only for unfinished transfers. Otherwise the transport
        # flushes its buffer and closes.
        return self._server.transfers.finish(self._transport)

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002
        self._server.transfers.end(self._transport)
        self._server.limiter.left(self, self._address)

    def close(self) -> None:
        """Close when all answers are written."""
        self._transport.close()

    def abort(self) -> None:
        """Close the connection at once."""
        self._server.limiter.left(self, self._address)
        self._transport.abort()
