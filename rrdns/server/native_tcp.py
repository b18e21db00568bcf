"""The TCP server with the C extension: compiled threads answer the queries that hit the table.

Misses are answered in the event loop, as `miss_scheduler` allows. A connection that starts a zone
transfer moves permanently from the compiled loops to `TcpServer`, which implements transfers. Only
a configured secondary can start one.
"""

import asyncio
import os
import socket
import time
from collections import Counter
from collections.abc import Sequence

from rrdns.executor._native import NativeNetworks, NativeTable
from rrdns.model.settings import Limits
from rrdns.server._tcp import TcpCore
from rrdns.server.tcp import CLOSE_SECONDS, TcpServer, TransferHandover
from rrdns.server.threads import LoopThread
from rrdns.table.table import SLOTS

_POLL_SECONDS = 0.005
_ACCEPT_AGAIN_SECONDS = 0.05


class NativeTcpServer(TcpServer):
    """Serves TCP with `threads` compiled loops.

    Queries without a precompiled reply are queued for a `MissScheduler`.
    """

    def __init__(self, limits: Limits, table: NativeTable, stagger: int, threads: int) -> None:
        self._core = TcpCore(table, stagger)
        self._core.is_alone = threads == 1
        self._threads = [LoopThread(f"tcp-{number}", self._core.run) for number in range(threads)]
        self._listeners: list[socket.socket] = []
        # The connections that have left the compiled loops and wait for a deferred reply.
        self._deferred: set[socket.socket] = set()
        self.wake = self._core.wake
        super().__init__(limits, self._core)

    @property
    def connections(self) -> int:
        """The number of open connections."""
        return super().connections + self._core.connections

    @property
    def dropped(self) -> Counter[str]:
        """The number of aborted connections and unanswered packets, by reason."""
        # Copy the counter, because the event loop keeps updating it.
        return Counter(super().dropped) + Counter(self._core.dropped)

    @property
    def progress(self) -> int | None:
        """A liveness counter that increases at least once a second while the loops are running."""
        return self._core.progress

    def set_limits(self, limits: Limits) -> None:
        """Apply new limits; excess connections are closed when the next one is accepted."""
        super().set_limits(limits)
        self._core.limit_connections(
            limits.tcp_connections,
            limits.tcp_connections_per_client,
            NativeNetworks(limits.exempt),
        )

    async def start(self, listeners: Sequence[tuple[socket.socket, int]]) -> None:
        """Start accepting on listening sockets, each paired with its (transport, family) slot."""
        await super().start(())
        for listener, slot in listeners:
            listener.setblocking(False)
            self._listeners.append(listener)
            self._core.listen(listener.fileno(), slot, SLOTS[slot][1] == "ipv6")
        for thread in self._threads:
            thread.start()

    async def close(self) -> None:
        """Stop accepting, answer the queries already received, and close after the replies.

        A client that does not read its replies is disconnected after a second.
        """
        self._core.end_reading()
        deadline = time.monotonic() + CLOSE_SECONDS
        while self._core.connections and time.monotonic() < deadline:
            if not self.answer_miss():
                await asyncio.sleep(_POLL_SECONDS)
        self._core.cut(self._core.connections)
        while self._core.miss() is not None:
            self._core.post(None)
        self._core.stop()
        for thread in self._threads:
            thread.end()
        # Close the listeners only now, when no thread can still be using them.
        for listener in self._listeners:
            listener.close()
        # A deferred reply that is ready needs one iteration to reach `_end_wait`.
        await asyncio.sleep(0)
        while self._deferred:
            self._deferred.pop().close()
        await super().close()

    def shed(self, count: int) -> None:
        """Close `count` connections to free descriptors, the longest idle ones first."""
        cut = self._core.cut(count)
        self.limiter.cuts["tcp_limit"] += cut
        super().shed(count - cut)

    def cut_idle(self) -> None:
        """Close the connections that have been idle for too long."""
        super().cut_idle()
        self.limiter.cuts["tcp_idle"] += self._core.cut_idle(
            self.limiter.limits.tcp_idle_timeout_seconds
        )

    # --- Methods through which `MissScheduler` answers queries without a precompiled reply ----

    @property
    def waited_seconds(self) -> float:
        """Always 0: only UDP loops that wait for a core reduce the responder's CPU budget."""
        return 0.0

    @property
    def is_owed(self) -> bool:
        """Whether the query that was answered last is exempt from the responder's CPU budget."""
        return self.misses.is_owed

    def awake(self) -> None:
        """Reset `wake`, so that it is no longer readable."""
        os.eventfd_read(self.wake)
        if shortage := self._core.take_shortage():
            # Report the failed accept() as asyncio would, so that `SpareDescriptors` frees some.
            loop = asyncio.get_running_loop()
            error = OSError(shortage, os.strerror(shortage))
            loop.call_exception_handler({"message": "no connection accepted", "exception": error})
            loop.call_later(_ACCEPT_AGAIN_SECONDS, self._core.accept_again)

    def answer_miss(self) -> bool:
        """Answer the oldest query that had no precompiled reply; return whether there was one."""
        miss = self._core.miss()
        if miss is None:
            return False
        packet, client, slot = miss
        try:
            reply = self.misses.answer(packet, slot, client, self.executor.cookie_time)
            rest, answer_later = self.misses.take_rest(), self.misses.take_later()
        except Exception:
            # On an unexpected exception, drop this answer but keep the connection.
            self.note_fault(packet)
            reply = rest = answer_later = None
        if answer_later is not None:
            descriptor, unsent, unread = self._core.hand_over()
            connection = socket.socket(fileno=descriptor)
            self._deferred.add(connection)
            loop = asyncio.get_running_loop()

            def go_on(reply: bytes) -> None:
                begun = TransferHandover(unsent, reply, iter(()), unread)
                loop.call_soon_threadsafe(self._end_wait, connection, slot, begun)

            answer_later(go_on)
        elif reply is None or rest is None:
            self._core.post(reply)
        else:
            descriptor, unsent, unread = self._core.hand_over()
            connection = socket.socket(fileno=descriptor)
            self.take_over(connection, slot, TransferHandover(unsent, reply, rest, unread))
        return True

    def _end_wait(self, connection: socket.socket, slot: int, begun: TransferHandover) -> None:
        if connection in self._deferred:
            self._deferred.remove(connection)
            self.take_over(connection, slot, begun)

    def sleep(self) -> bool:
        """Ask for a `wake` signal when a query is queued; return False if one already is."""
        return self._core.sleep()
