"""Query loads that wait for their answers, so that a slow machine overflows no queue."""

import itertools
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

from support.waiting import wait_until

_DEADLINE_SECONDS = 60.0
# Several source ports, so that the queries reach each of the server's sockets.
_CLIENTS = 16
# No flood comes from this address. A client would get the late replies to a flood whose port it
# happens to reuse.
_SOURCE = "127.0.0.99"


@contextmanager
def _clients(port: int) -> Iterator[list[socket.socket]]:
    with ExitStack() as stack:
        clients = [
            stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(_CLIENTS)
        ]
        for client in clients:
            client.settimeout(_DEADLINE_SECONDS)
            client.bind((_SOURCE, 0))
            client.connect(("127.0.0.1", port))
        yield clients


def ask_in_turn(port: int, query: bytes, count: int) -> list[bytes]:
    """Send each query when the previous one is answered, and return the replies.

    All share one deadline, so a server that delays its answers fails like one that loses them.
    """
    end, replies = time.monotonic() + _DEADLINE_SECONDS, []
    with _clients(port) as clients:
        for client in itertools.islice(itertools.cycle(clients), count):
            client.send(query)
            replies.append(client.recv(4096))
            assert time.monotonic() < end, f"only {len(replies)} of {count} queries were answered"
    return replies


@contextmanager
def lossless_load(port: int, queries: Sequence[bytes], minimum: int) -> Iterator[None]:
    """Query during the block, and at least `minimum` times; each must get a NOERROR answer."""
    has_begun, may_end = threading.Event(), threading.Event()

    def run() -> None:
        answered = 0
        with _clients(port) as clients:
            while answered < minimum or not may_end.is_set():
                for client, query in itertools.product(clients, queries):
                    client.send(query)
                for client, _ in itertools.product(clients, queries):
                    reply = client.recv(4096)
                    assert (reply[3] & 15, reply[6:8] != b"\0\0") == (0, True), reply
                    answered += 1
                has_begun.set()
                may_end.wait(0.01)

    with ThreadPoolExecutor(1) as thread:
        load = thread.submit(run)
        try:
            wait_until(lambda: has_begun.is_set() or load.done(), _DEADLINE_SECONDS, "the load")
            yield
        finally:
            may_end.set()
        load.result(_DEADLINE_SECONDS)
