"""The invariants of the C executor, checked with exactly sized buffers to expose overruns."""

from collections.abc import Sequence

from fuzz.inputs import NOW
from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.executor._native import MISS, RESPONSE, SHORT, NativeExecutor, NativeLimits, NativeTable
from rrdns.model.snapshot import Snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import SLOTS

_CLIENTS = (bytes([192, 0, 2, 1]), bytes([127, 0, 0, 1]), bytes(15) + b"\1", bytes(16))
_COMPARED = 10
_PUBLISHED = 500


class NativeTarget:
    """Sends each packet to C executors, switching tables and sometimes checking the responder.

    Two executors answer the same queries. One uses a buffer of the maximum size. The other uses
    buffers of exactly the reply's size, so that a sanitizer detects any overrun. With a buffer that
    is one byte too small, the buffer and the round-robin position must stay unchanged.
    """

    def __init__(self, snapshots: Sequence[Snapshot]) -> None:
        self._snapshots = snapshots
        self._snapshot = snapshots[0]
        self._table = NativeTable(compile_table(self._snapshot, 1))
        self._roomy, self._exact = NativeExecutor(self._table), NativeExecutor(self._table)
        self._roomy.limit_to(NativeLimits(5, 2))
        self.count = self.hits = 0

    def __call__(self, data: bytes) -> None:
        """Check one input; a failure raises AssertionError, or a sanitizer aborts."""
        how, packet = data[0] if data else 0, data[1:]
        slot, client = how & 3, _CLIENTS[(how & 1) * 2 + (how >> 2 & 1)]
        if not self.count % _PUBLISHED:
            self._publish()
        self.count += 1
        for executor in (self._roomy, self._exact):
            executor.set_time(NOW + (how >> 3) * 20)
        reply = self._roomy.execute(packet, slot, client)
        size, octets = self._exactly(packet, reply, slot, client)
        if reply is None:
            assert octets == packet
            assert size == _silence(packet)
        else:
            self.hits += 1
            assert octets == reply
            wildcard_at = self._roomy.wildcard_at(reply)
            limited = self._roomy.limit(client, packet, reply, self.count // 50, wildcard_at)
            assert limited is None or len(limited) <= len(reply)
        if not self.count % _COMPARED:
            self._compare(packet, slot, client)

    def _exactly(
        self, packet: bytes, reply: bytes | None, slot: int, client: bytes
    ) -> tuple[int, bytes]:
        needed = len(packet) if reply is None else max(len(reply), len(packet))
        if reply is not None and needed > len(packet):
            for capacity in {len(packet), needed - 1}:
                found = self._exact.execute_within(packet, capacity, slot, client)
                assert found == (MISS, packet)
        return self._exact.execute_within(packet, needed, slot, client)

    def _compare(self, packet: bytes, slot: int, client: bytes) -> None:
        executor = NativeExecutor(self._table)
        executor.set_time(NOW)
        said = executor.execute(packet, slot, client)
        context = QueryContext(Transport(SLOTS[slot][0]), client, executor.cookie_time)
        expected = respond(packet, self._snapshot, context, rotation=lambda _host, _rrtype: 0)
        assert said is None or said == expected

    def _publish(self) -> None:
        number = self.count // _PUBLISHED
        self._snapshot = self._snapshots[number % len(self._snapshots)]
        table = compile_table(self._snapshot, number + 2, self._table.table)
        self._table = NativeTable(table, self._table)
        for executor in (self._roomy, self._exact):
            executor.adopt(self._table)


def _silence(packet: bytes) -> int:
    """Return the executor's result code for a packet that has no precompiled answer."""
    if len(packet) < 12:
        return SHORT
    return RESPONSE if packet[2] & 0x80 else MISS
