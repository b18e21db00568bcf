"""The Python and C response rate limiters behind one interface."""

from collections import Counter
from collections.abc import Sequence
from typing import Protocol

from rrdns.model.endpoints import Network
from rrdns.table.table import Table
from support.stages.executors import NativeExecutor, require_native


class Limiter(Protocol):
    """Limits replies; see `RateLimiter`."""

    def limit(self, client: bytes, packet: bytes, reply: bytes, now: int) -> bytes | None:
        """Return the reply to send after rate limiting, or None to drop it."""


class NativeLimiter:
    """Exposes the C executor's rate limiting through the `Limiter` interface."""

    def __init__(
        self,
        table: Table,
        per_second: int,
        slip: int,
        exempt: Sequence[Network] = (),
        counts: Counter[str] | None = None,
        unix_now: int = 0,
        all_per_second: int = 0,
    ) -> None:
        require_native()
        from rrdns.executor._native import NativeLimits

        self._executor = NativeExecutor(table)
        self._executor.limit_to(NativeLimits(per_second, slip, exempt, all_per_second))
        self._executor.adopt(table)
        self._executor.set_time(unix_now)
        self._counts = Counter() if counts is None else counts

    def limit(self, client: bytes, packet: bytes, reply: bytes, now: int) -> bytes | None:
        """Return the reply to send after rate limiting, or None to drop it."""
        limited = self._executor.limit(
            client, packet, reply, now, self._executor.wildcard_at(reply)
        )
        self._counts.clear()
        self._counts.update(self._executor.limited())
        return limited
