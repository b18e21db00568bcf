"""Allocates ports that stay free until the test binds them.

They are below the kernel's ephemeral range, and each parallel test process has its own range. Use
port 0 only if the test keeps its socket open: the same number may be taken for the other protocol,
or by another process once the socket is closed.
"""

import itertools
import os
import random
import socket

from support.machines.gvisor import is_gvisor

# Ephemeral ports begin at 16000 in gVisor, and at 32768 in Linux.
_FIRST, _END = (10_100, 16_000) if is_gvisor() else (12_000, 32_000)
# Ports are handed out in sequence, because an allocated port may not be bound yet. The start is
# random, so that two test runs on one machine are unlikely to collide.
_turns = itertools.count(random.SystemRandom().randrange(_END - _FIRST))


def own_ports() -> range:
    """Return the range of ports that is reserved for this pytest worker."""
    workers = int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    size = (_END - _FIRST) // workers
    first = _FIRST + worker % workers * size
    return range(first, first + size)


def free_port(address: str = "127.0.0.1") -> int:
    """Return a port that is free for both UDP and TCP on an address, and was not given lately."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    ports = own_ports()
    for _ in ports:
        port = ports[next(_turns) % len(ports)]
        with (
            socket.socket(family, socket.SOCK_STREAM) as tcp,
            socket.socket(family, socket.SOCK_DGRAM) as udp,
        ):
            try:
                tcp.bind((address, port))
                udp.bind((address, port))
            except OSError:
                continue
            return port
    raise OSError(f"no port of {ports} can be bound on {address}")
