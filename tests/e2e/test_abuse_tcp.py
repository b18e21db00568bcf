"""Misbehaving TCP clients cannot exhaust a real server, and other clients still get answers."""

import resource
import select
import socket
import struct
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest
from support.machines.programs import missing
from support.servers.forking import prelude
from support.servers.victim import (
    ADDRESSES,
    Victim,
    assert_answers,
    framed,
    is_cut,
    message,
    victim,
)
from support.waiting import wait_until
from support.wire.asking import Dig
from support.wire.queries import make_query

from rrdns.model.rrtypes import ANY

MX1 = make_query("mx1.example.com.", "A")
IDLE = 1000
# A descriptor limit below the number of connections, like a shell's default of 1024.
FEW_DESCRIPTORS = prelude(
    "from resource import RLIMIT_NOFILE, getrlimit, setrlimit\n"
    "setrlimit(RLIMIT_NOFILE, (256, getrlimit(RLIMIT_NOFILE)[1]))"
)


@contextmanager
def many_descriptors(count: int) -> Iterator[None]:
    """Let this process open `count` sockets."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < count:
        missing(f"{count} open files are more than this user may have ({hard})")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, count), hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def opened(server: Victim, count: int, stack: ExitStack) -> list[socket.socket]:
    """Open `count` connections; return when the server has accepted them all."""
    before = server.metric("rrdns_tcp_connections")
    connections = [stack.enter_context(server.connect()) for _ in range(count)]
    wait_until(
        lambda: server.metric("rrdns_tcp_connections") == before + count, 20, "the connections"
    )
    return connections


def ended(idle: list[socket.socket]) -> list[int]:
    """Return the indexes of the connections that the server has closed, without sending data."""
    waiting = select.poll()
    for connection in idle:
        waiting.register(connection, select.POLLIN)
    ready = {descriptor for descriptor, _ in waiting.poll(0)}
    return [place for place, each in enumerate(idle) if each.fileno() in ready]


def answered(connection: socket.socket) -> bool:
    """Ask for mx1 and return whether there was an answer."""
    connection.sendall(framed(MX1))
    return message(connection)[6:8] == b"\0\2"


@pytest.mark.parametrize("prefix", [(), FEW_DESCRIPTORS], ids=["", "few descriptors by default"])
def test_a_thousand_idle_connections_while_udp_goes_on(
    tmp_path: Path, prefix: Sequence[str]
) -> None:
    limits = "tcp_idle_timeout: 10m"
    with (
        many_descriptors(4 * IDLE),
        victim(tmp_path, limits, prefix) as server,
        ExitStack() as stack,
    ):
        idle = opened(server, IDLE, stack)
        assert_answers(server.port)
        # Query twice: a server thread may be preempted before it records the first answer as
        # activity, but it has done so by the second.
        assert answered(idle[0])
        assert answered(idle[0])
        # Beyond the connection limit, the longest-idle connection is closed and the new one is
        # served.
        newcomers = [stack.enter_context(server.connect()) for _ in range(5)]
        assert all(map(answered, newcomers))
        wait_until(lambda: len(ended(idle)) == len(newcomers), 20, "the longest idle ones go")
        # Allow some slack: a busy kernel may deliver connections slightly out of order.
        assert set(ended(idle)) < set(range(1, 20))
        assert answered(idle[0])
        assert answered(idle[20])
        assert server.metric("rrdns_dns_dropped_total", reason="tcp_limit") == 5
        assert server.metric("rrdns_tcp_connections") == IDLE


def test_a_client_has_its_share(tmp_path: Path) -> None:
    limits = "exempt: [], tcp_connections_per_client: 50, tcp_idle_timeout: 10m"
    with victim(tmp_path, limits) as server, ExitStack() as s:
        own = opened(server, 50, s)
        assert is_cut(s.enter_context(server.connect()))
        assert answered(s.enter_context(server.connect("127.0.0.2")))
        assert all(map(answered, own))
        assert server.metric("rrdns_dns_dropped_total", reason="tcp_client_limit") == 1


@pytest.fixture(scope="module")
def impatient(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Victim]:
    """A server whose TCP idle timeout is one second."""
    with victim(tmp_path_factory.mktemp("impatient"), "tcp_idle_timeout: 1s") as running:
        yield running


@pytest.fixture(scope="module")
def patient(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Victim]:
    """A server whose TCP idle timeout is long enough for a slow client on a busy machine."""
    with victim(tmp_path_factory.mktemp("patient"), "tcp_idle_timeout: 10m") as running:
        yield running


def test_who_says_nothing_is_cut(impatient: Victim) -> None:
    def busy_outlives_silent() -> bool:
        active_at = time.monotonic()
        with impatient.connect() as busy, impatient.connect() as silent:
            while True:
                is_silent_cut, asked_at = ended([silent]), time.monotonic()
                try:
                    is_answered = answered(busy)
                except ConnectionError:
                    # The server is right to cut a client that the machine held up for a second.
                    assert time.monotonic() - active_at >= 1
                    return False
                assert is_answered
                if is_silent_cut:
                    return is_cut(silent)
                active_at = asked_at
                time.sleep(0.05)

    wait_until(busy_outlives_silent, 60, "the busy client outlives the silent one")


def test_a_slow_writer_is_cut(impatient: Victim) -> None:
    def is_refused() -> bool:
        try:
            # These bytes announce a message that they cannot complete before the deadline.
            slow.sendall(b"\xff")
        except ConnectionError:
            return True
        return False

    with impatient.connect() as slow:
        wait_until(is_refused, 60, "the end of the slow writer", pause_seconds=0.05)
    reply = Dig("127.0.0.1", impatient.port)("mx1.example.com", "+tcp", "+keepalive", "+tries=5")
    assert "KEEPALIVE: 1.0 secs" in reply.text


def test_a_reader_that_does_not_read_is_cut(impatient: Victim) -> None:
    before = impatient.memory_bytes()
    queries = framed(*[make_query("customer.test.", "MX")] * 1000)
    with impatient.connect(receive_bytes=4096) as deaf:
        deaf.settimeout(1)
        with suppress(TimeoutError, BrokenPipeError, ConnectionResetError):
            while True:
                deaf.sendall(queries)
        wait_until(
            lambda: impatient.metric("rrdns_tcp_connections") == 0, 20, "the end of the deaf one"
        )
    assert impatient.memory_bytes() - before < 4 * 1024 * 1024


def test_a_slow_reader_that_does_read_gets_everything(patient: Victim) -> None:
    count = 4000
    with patient.connect(receive_bytes=4096) as slow:
        writer = threading.Thread(
            target=slow.sendall, args=(framed(*[make_query("customer.test.", "MX")] * count),)
        )
        writer.start()
        for number in range(count):
            assert message(slow)[6:8] == b"\0\2"
            if number % 500 == 0:
                time.sleep(0.2)
        writer.join()


def test_thousands_of_queries_in_one_write_and_a_half_closed_connection(patient: Victim) -> None:
    count = 5000
    with patient.connect() as asker:
        kinds = ("A", "MX", ANY)
        packets = [
            make_query("mx1.example.com.", kinds[ident % 3], ident=ident) for ident in range(count)
        ]
        writer = threading.Thread(target=asker.sendall, args=(framed(*packets),))
        writer.start()
        for ident in range(count - 1):
            assert message(asker)[:2] == struct.pack("!H", ident)
        writer.join()
        asker.shutdown(socket.SHUT_WR)
        assert message(asker)[:2] == struct.pack("!H", count - 1)
        assert asker.recv(1) == b""


def test_a_wrong_length_prefix_does_not_affect_other_clients(
    impatient: Victim, patient: Victim
) -> None:
    def lie(server: Victim, length: int) -> socket.socket:
        liar = stack.enter_context(server.connect())
        liar.sendall(struct.pack("!H", length) + MX1)
        return liar

    lengths = (0, 1, 11, 65535)
    with ExitStack() as stack:
        for length in lengths:
            lie(patient, length)
            assert answered(stack.enter_context(patient.connect()))
        # The server trusts the length prefix, and closes the connection if the message never
        # completes.
        for liar in [lie(impatient, length) for length in lengths]:
            assert is_cut(liar)
    reply = Dig("127.0.0.1", impatient.port)("mx1.example.com", "A", "+tcp", "+tries=5")
    assert set(reply.values) == ADDRESSES


@pytest.mark.slow
def test_unfinished_messages_take_a_bounded_memory_that_is_given_back(impatient: Victim) -> None:
    count, octets = 400, 60_000
    part = struct.pack("!H", 65535) + bytes(octets)
    grown = []
    for _ in range(3):
        with ExitStack() as stack:
            before = impatient.memory_bytes()
            for _ in range(count):
                stack.enter_context(impatient.connect()).sendall(part)
            grown.append(impatient.memory_bytes() - before)
            wait_until(lambda: impatient.metric("rrdns_tcp_connections") == 0, 20, "all to be cut")
    assert max(grown) < count * octets * 1.5
    # Later rounds of connections reuse the memory of earlier ones.
    assert grown[2] < count * octets / 2
    assert_answers(impatient.port)
