"""TCP connection limits for the asyncio server: admits new connections and evicts idle ones.

`_connection_limits.pxd` is the equivalent for the compiled loops.
"""

import asyncio
import ipaddress
from collections import Counter, OrderedDict
from typing import Protocol

from rrdns.model.settings import Limits

_IPV6_CLIENT_BITS = 56


class LimitedConnection(Protocol):
    """An open connection."""

    def is_busy(self) -> bool:
        """Return whether the connection awaits an answer or is sending a zone transfer."""

    def close(self) -> None:
        """Close when all answers are written."""

    def abort(self) -> None:
        """Close the connection immediately; this must call `ConnectionLimiter.left`."""


class ConnectionLimiter:
    """Enforces the total and per-client connection limits; `cuts` counts closes by reason."""

    def __init__(self, limits: Limits) -> None:
        self.limits = limits
        self.cuts: Counter[str] = Counter()
        # Ordered by last activity, so the first connection has been idle longest.
        self.open: OrderedDict[LimitedConnection, float] = OrderedDict()
        self._clients: Counter[str] = Counter()
        self._all_left = asyncio.Event()
        self._all_left.set()

    def admit(self, connection: LimitedConnection, address: str) -> bool:
        """Add a connection, evicting the idlest if full; False if its client has too many."""
        client = client_of(address)
        limits = self.limits
        if self._clients[client] >= limits.tcp_connections_per_client and not self._is_exempt(
            address
        ):
            self.cuts["tcp_client_limit"] += 1
            return False
        while len(self.open) >= limits.tcp_connections:
            self.shed(1)
        self._clients[client] += 1
        self._all_left.clear()
        self.active(connection)
        return True

    def active(self, connection: LimitedConnection) -> None:
        """Record that a connection finished a query."""
        self.open[connection] = asyncio.get_running_loop().time()
        self.open.move_to_end(connection)

    def left(self, connection: LimitedConnection, address: str) -> None:
        """Remove a connection, if it was admitted."""
        if self.open.pop(connection, None) is None:
            return
        if not self.open:
            self._all_left.set()
        client = client_of(address)
        self._clients[client] -= 1
        if not self._clients[client]:
            del self._clients[client]

    def shed(self, count: int) -> None:
        """Close `count` connections, starting with those idle the longest."""
        for connection in list(self.open)[:count]:
            self.cuts["tcp_limit"] += 1
            connection.abort()

    def cut_idle(self) -> None:
        """Close the connections that have been idle for too long."""
        oldest = asyncio.get_running_loop().time() - self.limits.tcp_idle_timeout_seconds
        for connection, active_at in list(self.open.items()):
            if active_at > oldest:
                break
            if connection.is_busy():
                self.active(connection)
                continue
            self.cuts["tcp_idle"] += 1
            connection.abort()

    async def close(self, seconds: float) -> None:
        """Close all connections once their answers are written; abort them after `seconds`."""
        for connection in list(self.open):
            connection.close()
        try:
            async with asyncio.timeout(seconds):
                await self._all_left.wait()
        except TimeoutError:
            for connection in list(self.open):
                connection.abort()

    def _is_exempt(self, address: str) -> bool:
        parsed = ipaddress.ip_address(address)
        return any(parsed in network for network in self.limits.exempt)


def client_of(address: str) -> str:
    """Return the key for per-client limits: the IPv4 address, or the IPv6 /56."""
    if ":" not in address:
        return address
    return str(ipaddress.ip_network((address.partition("%")[0], _IPV6_CLIENT_BITS), strict=False))
