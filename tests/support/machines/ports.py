"""Ports that are free when asked for, and stay so until they are used.

They are below those that the kernel gives to clients, and each of several test processes that run
side by side takes them from a range of its own. Port 0 is right only for a test that keeps its
socket and needs nothing else of that number: the same number of the other protocol, and the port
after it is closed, may be anybody's.
"""

import itertools
import os
import random
import socket

_FIRST, _END = 12_000, 32_000
# In turn, because a port that was given may not be bound yet. The start is by chance, for two runs
# of the tests on one machine.
_turns = itertools.count(random.SystemRandom().randrange(_END - _FIRST))


def own_ports() -> range:
    """Return the ports that no other process of this run of the tests takes."""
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
