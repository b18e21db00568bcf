"""Measures the time and memory for adding domains by API to a server that already has many.

The API replies once the domain is on disk. The first query for it is sent after that reply.
"""

import socket
import time
from collections.abc import Sequence
from dataclasses import dataclass

from bench.loads.messages import message
from bench.measure.control import connected, receive, send
from bench.measure.cpu import resident_bytes
from bench.measure.running import Running
from bench.report.tables import with_spread

SINGLE = 200
MANY = 10_000
_AT_ONCE = 100
_DOMAINS = "/api/v1/domains"


@dataclass(frozen=True, slots=True)
class Additions:
    """The seconds until each added domain was served, and resident bytes at three stages."""

    seconds: Sequence[float]
    before: int
    added: int
    removed: int
    count: int

    @property
    def octets(self) -> float:
        """The memory per added domain, in bytes."""
        return (self.added - self.before) / self.count

    @property
    def kept(self) -> float:
        """The ratio of memory after adding and removing the domains to memory before."""
        return self.removed / self.before


def measure(server: Running, single: int, many: int) -> Additions:
    """Add and query `single` domains one at a time, then add and remove `many` in bulk."""
    seconds = []
    connection = connected(server.directory / "rrdns.sock")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
        asker.connect(("127.0.0.1", server.port))
        asker.settimeout(5)
        for number in range(single):
            name = f"single{number}.example.org"
            began = time.monotonic()
            send(connection, "PUT", f"{_DOMAINS}/{name}")
            receive(connection)
            asker.send(message(number, name, "MX"))
            if asker.recv(4096)[3] & 0x0F:
                raise RuntimeError(f"{name} was added but is not served")
            seconds.append(time.monotonic() - began)
    connection.close()
    names = [f"more{number}.example.org" for number in range(many)]
    # Warm up first: the allocator keeps the memory that the first additions need.
    _come_and_go(server, names[: many // 10])
    before = resident_bytes(server.pid)
    added = _come_and_go(server, names)
    return Additions(seconds, before, added, resident_bytes(server.pid), many)


def _come_and_go(server: Running, names: Sequence[str]) -> int:
    """Add many domains and remove them again; return the resident bytes while they exist."""
    # The server batches concurrent requests, so many connections make the removal faster.
    clients = [connected(server.directory / "rrdns.sock") for _ in range(_AT_ONCE)]
    for start in range(0, len(names), _AT_ONCE):
        send(clients[0], "PUT", _DOMAINS, {"names": names[start : start + _AT_ONCE]})
        receive(clients[0])
    added = resident_bytes(server.pid)
    for start in range(0, len(names), _AT_ONCE):
        pairs = list(zip(clients, names[start : start + _AT_ONCE], strict=False))
        for client, name in pairs:
            send(client, "DELETE", f"{_DOMAINS}/{name}")
        for client, _ in pairs:
            receive(client)
    for client in clients:
        client.close()
    return added


def rows_of(added: Additions) -> dict[str, str]:
    """Return the table rows for the additions, as labels and values."""
    times = [one * 1e3 for one in added.seconds]
    return {
        f"add a domain by API until it is served, ms (median of {len(times)})": with_spread(
            times, 1
        ),
        f"bytes per domain for {added.count:,} domains added by API": f"{added.octets:,.0f}",
        "memory after removing them, ratio to before adding them": f"{added.kept:.3f}",
    }
