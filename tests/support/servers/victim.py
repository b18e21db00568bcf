"""A real server for overload tests, with helpers for metrics, memory, floods and normal clients."""

import contextlib
import itertools
import socket
import struct
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from bench.measure.cpu import resident_bytes
from rrdns.model.rrtypes import ANY
from support.machines.ports import free_port
from support.machines.processes import Background
from support.servers.serving import configuration, fetch, serving
from support.waiting import join
from support.wire.load import ask_in_turn
from support.wire.metrics_page import samples_of
from support.wire.queries import make_query

ADDRESSES = {"192.0.2.11", "192.0.2.21"}
DEADLINE_SECONDS = 60.0
_LAST_NAME = b"\3www\7example\3com\0"
_idents = itertools.count()


@dataclass(frozen=True, slots=True)
class Victim:
    """A running server with mx1, mx2 and customer.test; `http` is the port of its metrics."""

    port: int
    http: int
    running: Background

    def metric(self, name: str, **labels: str) -> float:
        """Return the sum of a metric's samples that have these labels."""
        text = fetch(f"http://127.0.0.1:{self.http}/metrics")
        return sum(
            sample.value
            for sample in samples_of(name, text)
            if labels.items() <= sample.labels.items()
        )

    def memory_bytes(self) -> int:
        """Return the server's resident memory in bytes."""
        return resident_bytes(self.running.pid)

    def connect(self, source: str = "127.0.0.1", *, receive_bytes: int = 0) -> socket.socket:
        """Return a TCP connection from an address of loopback."""
        connection = socket.socket()
        if receive_bytes:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        connection.settimeout(DEADLINE_SECONDS)
        try:
            connection.bind((source, 0))
            connection.connect(("127.0.0.1", self.port))
        except OSError:
            connection.close()
            raise
        return connection


@contextlib.contextmanager
def victim(
    directory: Path, limits: str = "", prefix: Sequence[str] = (), executor: str = "auto"
) -> Iterator[Victim]:
    """Run a server with these `limits` on a free port of loopback."""
    port, http = free_port(), free_port()
    path = directory / "rrdns.yaml"
    path.write_text(
        configuration(
            listen=[f"127.0.0.1:{port}"],
            nodes={"server1": "192.0.2.11", "server2": "192.0.2.21"},
            directory=directory,
            http=f'"127.0.0.1:{http}"',
            limits=limits,
            server=f"  executor: {executor}\n",
        )
    )
    with serving(path, prefix=prefix) as running:
        started = Victim(port, http, running)
        # Fetch the metrics once now: the HTTP code loads on first use, and that must not count as
        # memory growth under load.
        started.metric("rrdns_dns_requests_total")
        yield started
        assert "Traceback" not in running.output


# --- UDP clients and floods -----------------------------------------------------------------------


def udp(port: int, source: str = "127.0.0.1") -> socket.socket:
    """Return a UDP socket connected to a loopback port, from the loopback address `source`."""
    sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
    sender.settimeout(DEADLINE_SECONDS)
    sender.bind((source, 0))
    sender.connect(("127.0.0.1", port))
    return sender


def burst(asker: socket.socket, packet: bytes, count: int) -> list[bytes]:
    """Send a query `count` times; return all replies that the server sends."""
    for ident in range(count):
        asker.send(struct.pack("!H", ident) + packet[2:])
    # Queries with a precompiled answer are answered in order, and so are the others, such as ANY.
    return [*_replies_before(asker, "A"), *_replies_before(asker, ANY)]


def _replies_before(asker: socket.socket, rrtype: str | int) -> list[bytes]:
    """Ask a question that has its own rate limit; return the replies that precede its answer."""
    query = make_query(_LAST_NAME, rrtype, ident=next(_idents) % 65536)
    replies = []
    asker.settimeout(1.0)
    for _ in range(int(DEADLINE_SECONDS)):
        # A full queue may drop the question, so it is repeated.
        asker.send(query)
        with contextlib.suppress(TimeoutError):
            while True:
                reply = asker.recv(4096)
                if not reply[12:].startswith(_LAST_NAME):
                    replies.append(reply)
                elif reply[:2] == query[:2]:
                    return replies
    raise AssertionError(f"no answer within {DEADLINE_SECONDS} s")


@dataclass
class Flood:
    """Sends packets in bursts of a tenth of a second, and reads no reply; `sent` counts them."""

    make: Callable[[int], bytes]
    sent: int = field(default=0)
    _stop: threading.Event = field(default_factory=threading.Event)

    @contextlib.contextmanager
    def running(self, port: int, per_second: int, source: str = "127.0.0.1") -> Iterator[None]:
        """Flood while the block runs."""
        thread = threading.Thread(
            target=self._run, args=(port, per_second // 10, source), daemon=True
        )
        self._stop.clear()
        thread.start()
        try:
            yield
        finally:
            self._stop.set()
            join(thread)

    def send(self, sender: socket.socket, count: int) -> None:
        """Send one burst."""
        sender.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
        for _ in range(count):
            sender.send(self.make(self.sent))
            self.sent += 1

    def _run(self, port: int, a_burst: int, source: str) -> None:
        with udp(port, source) as sender:
            self.send(sender, a_burst)
            while not self._stop.wait(0.1):
                self.send(sender, a_burst)


def assert_answers(port: int, count: int = 1000) -> None:
    """Assert that a normal client gets mx1's addresses for each of its queries."""
    replies = ask_in_turn(port, make_query("mx1.example.com.", "A"), count)
    assert {reply[6:8] for reply in replies} == {b"\0\2"}


# --- TCP clients ----------------------------------------------------------------------------------


def framed(*packets: bytes) -> bytes:
    """Return messages with their length before each (RFC 1035, section 4.2.2)."""
    return b"".join(struct.pack("!H", len(packet)) + packet for packet in packets)


def message(connection: socket.socket) -> bytes:
    """Read the next length-prefixed DNS message from a TCP connection."""
    return _exactly(connection, int.from_bytes(_exactly(connection, 2), "big"))


def _exactly(connection: socket.socket, octets: int) -> bytes:
    data = b""
    while len(data) < octets:
        more = connection.recv(octets - len(data))
        if not more:
            raise ConnectionError("the server closed the connection")
        data += more
    return data


def is_cut(connection: socket.socket) -> bool:
    """Wait until the server closes a connection; return whether it did."""
    try:
        while connection.recv(65536):
            pass
    except TimeoutError:
        return False
    except ConnectionResetError:
        return True
    return True
