import ctypes
import errno
import logging
import socket
import threading
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from support.machines.gvisor import skip_in_gvisor
from support.machines.ports import free_port
from support.stages.udp import (
    CONFIG,
    DEADLINE_SECONDS,
    MX1,
    SNAPSHOT,
    TABLE,
    MakeLoop,
    NativeStaged,
    client,
    failing_receives,
)
from support.waiting import wait_until
from support.wire.queries import make_query
from support.wire.raw_udp import raw_datagram, raw_socket, send_damaged
from support.worlds.assessments import Assessed
from support.worlds.tables import expected, first_address, rcode

from rrdns.model.index import targets_of
from rrdns.model.rrtypes import NOERROR, REFUSED
from rrdns.model.targets import Family
from rrdns.selection.snapshot import make_snapshot
from rrdns.server import mmsg, udp
from rrdns.server.mmsg import DATAGRAM_OCTETS, Batch
from rrdns.server.udp import BATCH
from rrdns.table.compiler import compile_table

SERVER1_DOWN = {
    target.key: Assessed.DOWN for target in targets_of(CONFIG) if "11" in target.address
}


def test_answers(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    loop.start()
    with client(port) as asker:
        for name, rrtype in (("mx1.example.com.", "A"), ("alias.example.com.", "CNAME")):
            asker.send(make_query(name, rrtype))
            assert asker.recv(4096) == expected(make_query(name, rrtype), SNAPSHOT)
        asker.send(make_query("www.customer.test."))
        assert rcode(asker.recv(4096)) == NOERROR
    assert loop.misses.count == 1


def test_more_than_a_batch_is_answered_whole(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    count = 3 * BATCH + 5
    with client(port) as asker:
        for ident in range(count):
            asker.send(make_query(MX1, ident=ident))
        loop.start()
        idents = [int.from_bytes(asker.recv(4096)[:2], "big") for _ in range(count)]
    assert idents == list(range(count))


def test_replies_of_a_batch_go_to_their_clients(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    with ExitStack() as stack:
        askers = [stack.enter_context(client(port)) for _ in range(20)]
        for ident, asker in enumerate(askers):
            asker.send(b"silence" if ident % 3 == 0 else make_query(MX1, ident=ident))
        loop.start()
        for ident, asker in enumerate(askers):
            if ident % 3:
                assert asker.recv(4096)[:2] == ident.to_bytes(2, "big")
        wait_until(lambda: loop.dropped.get("short") == 7, DEADLINE_SECONDS, "the silence")
        for asker in askers:
            asker.setblocking(False)
            with pytest.raises(BlockingIOError):
                asker.recv(1)


def test_datagrams_of_odd_sizes(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    loop.start()
    with client(port) as asker:
        asker.send(b"")
        asker.send(make_query(MX1) + bytes(DATAGRAM_OCTETS))
        asker.send(bytes(60_000))
        whole = make_query(MX1, "TXT")
        asker.send(whole + bytes(DATAGRAM_OCTETS - len(whole)))
        assert rcode(asker.recv(4096)) == 1
        asker.send(make_query("elsewhere.net."))
        assert rcode(asker.recv(4096)) == REFUSED
    assert loop.dropped == {"oversized": 2, "short": 1}


def test_an_unreachable_client_does_not_delay_others(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    with raw_socket() as raw, client(port) as asker:
        asker.send(make_query(MX1, ident=1))
        raw.sendto(raw_datagram(0, port, make_query(MX1, ident=2)), ("127.0.0.1", 0))
        asker.send(make_query(MX1, ident=3))
        loop.start()
        assert [asker.recv(4096)[:2] for _ in range(2)] == [b"\0\1", b"\0\3"]
    wait_until(lambda: loop.dropped == {"send_error": 1}, 20, "the count")


def test_a_query_to_a_broadcast_address_is_not_answered(make_loop: MakeLoop) -> None:
    skip_in_gvisor("the loopback interface's broadcast address")
    loop, port = make_loop("0.0.0.0")
    with client(port) as asker, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as shouter:
        shouter.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        shouter.sendto(make_query(MX1), ("127.255.255.255", port))
        asker.send(make_query(MX1))
        loop.turn()
        assert rcode(asker.recv(4096)) == NOERROR
    assert loop.dropped == {"multicast": 1}


@pytest.mark.parametrize("address", ["127.0.0.1", "127.0.0.53", "127.1.2.3"])
def test_a_wildcard_socket_replies_from_the_queried_address(
    make_loop: MakeLoop, address: str
) -> None:
    loop, port = make_loop("0.0.0.0", free_port())
    loop.start()
    with client(port, address) as asker:
        for _ in range(3):
            asker.send(make_query(MX1))
            assert rcode(asker.recv(4096)) == NOERROR


def test_queries_from_before_the_socket_was_prepared_are_answered(make_loop: MakeLoop) -> None:
    """A socket that systemd has opened queues datagrams without their local address."""
    skip_in_gvisor("the loopback interface's broadcast address")
    loop, port = make_loop("0.0.0.0")
    option = socket.IPPROTO_IP, socket.IP_PKTINFO
    with client(port, "127.0.0.53") as asker, socket.socket(type=socket.SOCK_DGRAM) as shouter:
        loop.loop._socket.setsockopt(*option, 0)
        shouter.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        shouter.sendto(make_query(MX1), ("127.255.255.255", port))
        asker.send(make_query(MX1))
        loop.loop._socket.setsockopt(*option, 1)
        loop.turn()
        assert rcode(asker.recv(4096)) == NOERROR
        with pytest.raises(BlockingIOError):
            shouter.recv(4096, socket.MSG_DONTWAIT)


@pytest.mark.ipv6
def test_ipv6_too(make_loop: MakeLoop) -> None:
    for bound_to in ("::", "::1"):
        loop, port = make_loop(bound_to, free_port("::1"))
        loop.start()
        with client(port, "::1") as asker:
            asker.send(make_query(MX1))
            assert rcode(asker.recv(4096)) == NOERROR
        assert loop.executor.answered() == {("A", NOERROR, 1): 1}


def test_only_a_link_local_source_keeps_its_interface() -> None:
    batch = Batch(3, Family.IPV6, wildcard=True)
    sources = ((b"\xfe\x80", True), (b"\xfe\xbf", True), (b"\xfe\xc0", False))
    controls = batch._controls
    for index, (first, _) in enumerate(sources):
        control = b"h" * 16 + first + bytes(14) + b"\7\0\0\0"
        controls[index * 64 : index * 64 + len(control)] = control
    batch.clear_interfaces(3)
    assert [controls[index * 64 + 32] == 7 for index in range(3)] == [kept for _, kept in sources]
    batch = Batch(1, Family.IPV4, wildcard=True)
    batch._controls[:28] = b"h" * 16 + b"\7\0\0\0" + b"source00"
    batch.clear_interfaces(1)
    assert batch._controls[:28].tobytes() == b"h" * 16 + bytes(4) + b"source00"


# --- Starting and stopping the loop -----------------------------------------------------------


def test_stop_answers_received_queries(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    count = 10 * BATCH
    with client(port) as asker:
        for ident in range(count):
            asker.send(make_query(MX1, ident=ident))
        began = time.monotonic()
        loop.start()
        loop.stop()
        # The compiled loop gives up after a second, a limit that no test can extend.
        if isinstance(loop, NativeStaged) and time.monotonic() - began > 0.99:
            count = max(loop.executor.answered()["A", NOERROR, 0], BATCH)
        asker.setblocking(False)
        assert [asker.recv(4096)[:2] for _ in range(count)][-1] == (count - 1).to_bytes(2, "big")
    assert loop.executor.answered() == {("A", NOERROR, 0): count}
    loop.stop()


def test_stop_comes_to_an_end_under_a_flood(
    make_python_loop: MakeLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, _ = make_python_loop()
    # Each receive finds a query, as in a flood.
    monkeypatch.setattr(loop.loop, "_turn", lambda flags: True)
    monkeypatch.setattr(udp, "_DRAIN_SECONDS", 0.05)
    loop.start()
    loop.stop()
    assert not loop.runs


def test_an_idle_loop_makes_progress_and_stops(make_loop: MakeLoop) -> None:
    loop, _ = make_loop()
    loop.start()
    wait_until(lambda: loop.progress >= 2, DEADLINE_SECONDS, "progress without a query")
    loop.stop()
    progress = loop.progress
    assert not loop.runs
    assert loop.progress == progress


@pytest.mark.parametrize("address", ["127.0.0.1", pytest.param("::1", marks=pytest.mark.ipv6)])
def test_wrong_checksums_do_not_stall_an_idle_loop(make_loop, address):
    loop, port = make_loop(address)
    with client(port, address) as asker, raw_socket(asker.family) as raw:

        def has_progressed():
            send_damaged(raw, asker.getsockname()[1], address, port)
            return loop.progress >= 2

        loop.start()
        wait_until(has_progressed, DEADLINE_SECONDS, "progress despite damaged datagrams")
        asker.send(make_query(MX1))
        assert rcode(asker.recv(4096)) == NOERROR
    assert not loop.dropped


def test_a_loop_that_never_started_stops(make_loop: MakeLoop) -> None:
    loop, _ = make_loop()
    loop.stop()


def test_tables_change_under_load_and_no_query_is_lost(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    loop.start()
    queries = 2000
    done = threading.Event()
    # A thread that publishes without a limit can keep the GIL from this one for minutes.
    allowed = threading.Semaphore(0)
    tables = [compile_table(make_snapshot(CONFIG, SERVER1_DOWN), 2, TABLE), TABLE]

    def publish() -> None:
        number = 0
        while allowed.acquire() and not done.is_set():
            loop.publish(tables[number % 2])
            number += 1

    publisher = threading.Thread(target=publish)
    publisher.start()
    try:
        with client(port) as asker:
            for ident in range(queries):
                allowed.release(11)
                asker.send(make_query(MX1, ident=ident))
                reply = asker.recv(4096)
                assert reply[:2] == ident.to_bytes(2, "big")
                assert first_address(reply)[-1] in (11, 21, 31)
    finally:
        done.set()
        allowed.release()
        publisher.join()
    assert sum(loop.executor.leads().values()) == queries


def test_a_table_published_before_a_query_answers_it(make_loop: MakeLoop) -> None:
    loop, port = make_loop()
    loop.start()
    down = compile_table(make_snapshot(CONFIG, SERVER1_DOWN), 2, TABLE)
    with client(port) as asker:
        for table in (down, TABLE) * 5:
            loop.publish(table)
            for rrtype in ("A", "ANY"):
                asker.send(make_query(MX1, rrtype))
                reply = asker.recv(4096)
                assert reply[7] == (2 if table is down else 3)
    assert loop.misses.snapshot is TABLE.snapshot


# --- Socket errors and internal errors --------------------------------------------------------


def test_a_fault_costs_one_query_its_answer(
    make_python_loop: MakeLoop, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    loop, port = make_python_loop()
    execute = loop.executor.execute

    def faulty(packet: bytes, slot: int, client: bytes) -> bytes | None:
        if packet[:2] in (b"\0\2", b"\0\3"):
            raise RuntimeError("a fault of ours")
        return execute(packet, slot, client)

    monkeypatch.setattr(loop.executor, "execute", faulty)
    with caplog.at_level(logging.ERROR), client(port) as asker:
        for ident in range(6):
            asker.send(make_query(MX1, ident=ident))
        loop.start()
        assert [asker.recv(4096)[1] for _ in range(4)] == [0, 1, 4, 5]
    assert loop.dropped == {"error": 2}
    assert len(caplog.records) == 1
    assert make_query(MX1, ident=2).hex() in caplog.text


def test_an_interrupted_send_is_repeated(
    make_python_loop: MakeLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, port = make_python_loop()
    send = mmsg._sendmmsg
    codes = [errno.EINTR, errno.ENOBUFS]

    def failing(*arguments: int) -> int:
        if codes:
            ctypes.set_errno(codes.pop(0))
            return -1
        sent: int = send(*arguments)
        return sent

    monkeypatch.setattr(mmsg, "_sendmmsg", failing)
    with client(port) as asker:
        for ident in range(3):
            asker.send(make_query(MX1, ident=ident))
        loop.start()
        assert [asker.recv(4096)[1] for _ in range(2)] == [1, 2]
    wait_until(lambda: loop.dropped == {"send_error": 1}, 20, "the count")


def test_errors_of_receiving_are_counted(
    make_python_loop: MakeLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, port = make_python_loop()
    receive = mmsg._recvmmsg
    codes = [errno.ECONNREFUSED, errno.EINTR, errno.ENOMEM]

    def failing(*arguments: int) -> int:
        if codes:
            ctypes.set_errno(codes.pop(0))
            return -1
        received: int = receive(*arguments)
        return received

    monkeypatch.setattr(mmsg, "_recvmmsg", failing)
    loop.start()
    with client(port) as asker:
        asker.send(make_query(MX1))
        assert rcode(asker.recv(4096)) == NOERROR
    assert loop.dropped == {"receive_error": 2}


def test_a_failed_receive_is_no_progress_but_an_empty_one_is(make_loop: MakeLoop) -> None:
    loop, _ = make_loop()
    with failing_receives(loop.loop._socket):
        loop.turn()
    assert (loop.progress, loop.dropped) == (0, {"receive_error": 1})
    loop.turn()
    assert (loop.progress, loop.dropped) == (1, {"receive_error": 1})


def test_a_loop_whose_receives_fail_does_not_spin_and_stops(make_loop: MakeLoop) -> None:
    loop, _ = make_loop()
    with failing_receives(loop.loop._socket):
        began = time.monotonic()
        loop.start()
        wait_until(lambda: loop.dropped.get("receive_error", 0) > 50, DEADLINE_SECONDS, "errors")
        loop.stop()
    # Each failure after the eighth is followed by a pause of 10 ms.
    assert loop.dropped["receive_error"] <= 8 + (time.monotonic() - began) / 0.01


def test_only_repeated_failures_cause_a_pause(
    make_python_loop: MakeLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, port = make_python_loop()
    pauses: list[float] = []
    monkeypatch.setattr(udp, "time", SimpleNamespace(**vars(time) | {"sleep": pauses.append}))
    with client(port) as asker:
        for failures, expected_pauses in ((8, 0), (8, 0), (11, 3), (1, 0)):
            pauses.clear()
            with failing_receives(loop.loop._socket):
                for _ in range(failures):
                    loop.turn()
            assert len(pauses) == expected_pauses
            asker.send(make_query(MX1))
            loop.turn()
            assert rcode(asker.recv(4096)) == NOERROR
