"""Measures DNS and API response times while a node hangs, until rrdns removes that node."""

import socket
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from bench.loads.messages import framed, message
from bench.measure.control import ask
from bench.measure.running import Running

_PATIENCE_SECONDS = 60.0
_LOST_SECONDS = 5.0
_PAUSE_SECONDS = 0.01
_OVERRIDE_INTERVAL_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class Noticed:
    """The failover time, and the response time of each query and API request, in seconds.

    `out_seconds` is infinite if the node was not removed within a minute. A request that gets no
    response counts as five seconds.
    """

    out_seconds: float
    udp: Sequence[float]
    tcp: Sequence[float]
    overrides: Sequence[float]
    statuses: Sequence[float]


def percentile(values: Sequence[float]) -> float:
    """Return the 99th percentile."""
    return sorted(values)[int(len(values) * 0.99)]


def notice(server: Running, host: str, address: str, hang: Callable[[], None]) -> Noticed:
    """Hang the node at `address` and query `host` until it is removed, overriding `other0` too."""
    over = threading.Event()
    control, place = server.directory / "rrdns.sock", ("127.0.0.1", server.port)
    query, wanted = message(1, host, "A"), socket.inet_aton(address)

    def over_tcp() -> None:
        with socket.create_connection(place, _LOST_SECONDS) as asking:
            asking.sendall(framed(query))
            asking.recv(4096)

    def overrides() -> tuple[list[float], list[float]]:
        overrides, statuses = [], []
        while not over.is_set():
            for state in ("down", "auto"):
                put = partial(ask, control, "PUT", "/api/v1/nodes/other0", {"state": state})
                overrides.append(_timed(put))
            statuses.append(_timed(partial(ask, control, "GET", "/api/v1/status")))
            time.sleep(_OVERRIDE_INTERVAL_SECONDS)
        return overrides, statuses

    def connections() -> list[float]:
        found = []
        while not over.is_set():
            found.append(_timed(over_tcp))
            time.sleep(_PAUSE_SECONDS)
        return found

    with ThreadPoolExecutor(2) as pool, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(_LOST_SECONDS)
        asking.connect(place)
        overriding, connecting = pool.submit(overrides), pool.submit(connections)
        udp: list[float] = []
        reply = wanted

        def over_udp() -> None:
            nonlocal reply
            asking.send(query)
            reply = asking.recv(4096)

        began = time.monotonic()
        try:
            hang()
            while wanted in reply and time.monotonic() < began + _PATIENCE_SECONDS:
                udp.append(_timed(over_udp))
                time.sleep(_PAUSE_SECONDS)
        finally:
            took = time.monotonic() - began
            over.set()
        out_seconds = float("inf") if wanted in reply else took
        return Noticed(out_seconds, udp, connecting.result(), *overriding.result())


def _timed(work: Callable[[], object]) -> float:
    began = time.monotonic()
    try:
        work()
    except OSError:
        return _LOST_SECONDS
    return time.monotonic() - began
