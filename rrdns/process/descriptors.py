"""The limit on open files: its division among connections and probes, and a reserve."""

import logging
import os
import resource
from contextlib import suppress
from typing import NamedTuple

_log = logging.getLogger("rrdns.server")

# Descriptors needed in addition to TCP connections, probes and UDP loops: HTTP, listening sockets,
# files and the reserve.
_OTHERS = 256
# Each UDP loop needs a socket, a wake-up descriptor and its thread's statistics file.
_OF_A_LOOP = 3


class Capacity(NamedTuple):
    """The numbers of TCP connections and probes that the limit on open files allows at once."""

    connections: int
    probes: int


def share(connections: int, probes: int, loops: int = 0) -> Capacity:
    """Raise the soft open-file limit to fit the connections and probes, up to the hard limit.

    If the hard limit is too low, log a warning and reduce both numbers. Connections and probes keep
    separate shares, so that a flood of connections cannot prevent probes.
    """
    others = _OTHERS + _OF_A_LOOP * loops
    wanted = connections + probes + others
    allowed = allow(wanted)
    if allowed >= wanted:
        return Capacity(connections, probes)
    rest = allowed - min(others, allowed // 2)
    for_probes = min(probes, max(1, rest // 2, rest - connections))
    capacity = Capacity(min(connections, max(1, rest - for_probes)), for_probes)
    _log.warning(
        "event=few_open_files: %d open files are too few for %d TCP connections and %d probes at"
        " once, so these limits are reduced to %d and %d: raise the open-file limit (LimitNOFILE,"
        " ulimit -n) to %d, or lower limits.tcp_connections or health.concurrency",
        *(allowed, connections, probes, *capacity, wanted),
    )
    return capacity


def allow(wanted: int) -> int:
    """Raise the soft limit on open files toward `wanted`; return how many of them are allowed."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return wanted
    allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
    resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
    return allowed


class Reserve:
    """Reserved descriptors, to be released when no other is left for accepting connections."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._held: list[int] = []

    @property
    def is_held(self) -> bool:
        """Whether the full reserve of descriptors is open."""
        return len(self._held) == self._count

    def hold(self) -> bool:
        """Open the full reserve; if that fails, close all of it and return False."""
        with suppress(OSError):
            while not self.is_held:
                self._held.append(os.open(os.devnull, os.O_RDONLY | os.O_CLOEXEC))
            return True
        self.let_go()
        return False

    def let_go(self) -> None:
        """Close all reserved descriptors."""
        while self._held:
            os.close(self._held.pop())
