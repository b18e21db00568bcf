"""Specifics of the compiled UDP loop: its GIL-free thread, query queue and freeing of tables."""

import asyncio
import ctypes
import gc
import os
import socket
import subprocess
import sys
import threading
import time
import weakref
from contextlib import ExitStack
from dataclasses import fields, replace

import pytest
from support.machines.gvisor import skip_in_gvisor
from support.stages.executors import require_native
from support.stages.udp import CONFIG, DEADLINE_SECONDS, MX1, SNAPSHOT, TABLE, MakeLoop, client
from support.waiting import until, wait_until
from support.wire.queries import make_query, opt
from support.worlds.assessments import Assessed
from support.worlds.tables import first_address, rcode

from rrdns.model.endpoints import Endpoint
from rrdns.model.index import targets_of
from rrdns.model.rrtypes import ANY, NOERROR
from rrdns.model.settings import Limits
from rrdns.selection.snapshot import make_snapshot
from rrdns.server.implementations import NativeImplementation
from rrdns.server.miss_scheduler import MissScheduler
from rrdns.server.sockets import bind_all
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

MISS = make_query(MX1, ANY)
SERVER1_DOWN = {
    target.key: Assessed.DOWN for target in targets_of(CONFIG) if "11" in target.address
}
# A client script that queries until it has enough answers, then prints one byte. It exits without
# output if the answers stop.
ASKER = """
import socket, sys
port, count, packet = int(sys.argv[1]), int(sys.argv[2]), bytes.fromhex(sys.argv[3])
asker = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
asker.settimeout(20)
asker.connect(("127.0.0.1", port))
for _ in range(count):
    asker.send(packet)
    asker.recv(4096)
sys.stdout.buffer.write(b"x")
"""


# --- Answering without the GIL ----------------------------------------------------------------


def test_answers_while_the_interpreter_is_held(make_native_loop: MakeLoop) -> None:
    loop, port = make_native_loop()
    loop.start()
    with client(port) as first:
        # Send a warm-up query first, because the loop's one-time setup may need the GIL.
        first.send(make_query(MX1))
        first.recv(4096)
    arguments = [sys.executable, "-c", ASKER, str(port), "999", make_query(MX1).hex()]
    with subprocess.Popen(arguments, stdout=subprocess.PIPE) as asker:
        assert asker.stdout is not None
        byte = ctypes.create_string_buffer(1)
        # Unlike os.read, a read through PyDLL holds the GIL until the client has all its answers.
        got = ctypes.PyDLL(None).read(asker.stdout.fileno(), byte, 1)
    assert (got, byte.raw) == (1, b"x")
    assert loop.executor.answered() == {("A", NOERROR, 0): 1000}


def test_unanswered_misses_do_not_delay_hits(make_native_loop: MakeLoop) -> None:
    loop, port = make_native_loop()
    loop.loop.start()  # start only the UDP loop, so that nothing answers its queued queries
    rounds, burst = 100, 6
    count = rounds * burst
    with client(port) as flood, client(port) as asker:
        # The loop reads in order, so each answer shows that the socket's buffer is empty again.
        for _ in range(rounds):
            for _ in range(burst):
                flood.send(MISS)
            asker.send(make_query(MX1))
            assert rcode(asker.recv(4096)) == NOERROR
        wait_until(
            lambda: loop.waiting + loop.dropped.get("miss_queue", 0) == count,
            DEADLINE_SECONDS,
            "the flood to arrive",
        )
        waiting = loop.waiting
        assert 0 < waiting < count
        # Queries that are still queued when the loop stops are answered before it ends.
        loop.stop()
        assert loop.misses.count == waiting


def test_a_cookie_that_is_new_is_no_miss(make_native_loop: MakeLoop) -> None:
    loop, port = make_native_loop(
        table=compile_table(replace(SNAPSHOT, cookie_secrets=(bytes(16),)), 1)
    )
    count = 3 * 64
    with client(port) as asker:
        for ident in range(count):
            option = b"\0\x0a\0\x08" + ident.to_bytes(8, "big")
            asker.send(make_query(MX1, tail=opt(options=option), ident=ident))
        for _ in range(3):
            loop.turn()
        assert [int.from_bytes(asker.recv(4096)[:2], "big") for _ in range(count)] == list(
            range(count)
        )
    assert loop.misses.count == 0


async def test_misses_wake_the_event_loop(make_native_loop: MakeLoop) -> None:
    loop, port = make_native_loop()
    loop.loop.start()

    event_loop = asyncio.get_running_loop()
    with ExitStack() as stack:
        scheduler = MissScheduler([loop.loop])
        stack.callback(scheduler.close)
        with client(port) as asker:
            asker.setblocking(False)
            for is_asleep in (False, False, True, False):
                if is_asleep:
                    await until(lambda: not scheduler._queue, "the scheduler to sleep")
                for _ in range(50):
                    asker.send(MISS)
                for _ in range(50):
                    assert rcode(await event_loop.sock_recv(asker, 4096)) == NOERROR
    assert loop.misses.count == 200


def test_there_is_nothing_to_answer_where_no_miss_waits(make_native_loop: MakeLoop) -> None:
    loop, _ = make_native_loop()
    core = loop.loop._core
    assert core.miss() is None
    for answer in (core.forget, lambda: core.post(b"reply")):
        with pytest.raises(LookupError):
            answer()


# --- Replacing and freeing tables -------------------------------------------------------------


class Seen(Table):
    """A table that supports weak references, so that a test can see when it is freed."""

    __slots__ = ("__weakref__",)


def seen(table: Table) -> tuple[Seen, weakref.ref[Seen]]:
    observed = Seen(**{field.name: getattr(table, field.name) for field in fields(Table)})
    return observed, weakref.ref(observed)


def test_a_table_is_freed_when_another_is_published_although_no_query_comes(
    make_native_loop: MakeLoop,
) -> None:
    table, freed = seen(TABLE)
    loop, port = make_native_loop(table=table)
    del table
    loop.start()
    with client(port) as asker:
        asker.send(make_query(MX1))
        asker.recv(4096)
        assert freed() is not None
        for generation in range(2, 5):
            previous = freed
            table, freed = seen(compile_table(make_snapshot(CONFIG, {}), generation))
            loop.publish(table)
            del table
            gc.collect()
            assert previous() is None
            assert freed() is not None
        asker.send(make_query(MX1))
        assert rcode(asker.recv(4096)) == NOERROR
    assert sum(loop.executor.leads().values()) == 2


def limits_there_are() -> int:
    gc.collect()
    return sum(type(one).__name__ == "NativeLimits" for one in gc.get_objects())


def test_limits_are_freed_too(make_native_loop: MakeLoop) -> None:
    before = limits_there_are()
    loop, _ = make_native_loop()
    loop.start()
    for per_second in range(1, 50):
        loop.set_limits(Limits(responses_per_second=per_second))
    assert limits_there_are() == before + 1
    loop.set_limits(Limits(responses_per_second=0))
    assert limits_there_are() == before


# --- Several loops on one port ----------------------------------------------------------------


@pytest.mark.parametrize("workers", [2, 3])
def test_rotation_stays_even_with_several_loops(workers: int) -> None:
    require_native()
    kind = NativeImplementation()
    (pair,) = bind_all([Endpoint("127.0.0.1", 0)], workers)
    table = kind.prepare(TABLE)
    loops = [kind.loop(udp, pair, table, None, stagger) for stagger, udp in enumerate(pair.udp)]
    led: dict[bytes, int] = {}
    try:
        for loop in loops:
            loop.start()
        for number in range(1, 400):
            # Use a new source port for each query, as dig does, so that the queries spread over the
            # loops.
            with client(pair.endpoint.port) as asker:
                asker.send(make_query(MX1))
                address = first_address(asker.recv(4096))
            led[address] = led.get(address, 0) + 1
            if number % 100 == 0:
                assert len(led) == 3
                assert max(abs(count - number / 3) for count in led.values()) <= workers
    finally:
        for loop in loops:
            loop.request_stop()
        for loop in loops:
            loop.stop()
        pair.close()
    counted = [loop.executor.leads() for loop in loops]
    assert {address: sum(leads[MX1, address] for leads in counted) for address in led} == led
    assert all(sum(leads.values()) for leads in counted)


# --- Stopping the loop ------------------------------------------------------------------------


def test_stop_comes_to_an_end_under_a_real_flood(make_native_loop: MakeLoop) -> None:
    loop, port = make_native_loop()
    done = threading.Event()

    def flood() -> None:
        with client(port) as asker:
            asker.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
            while not done.is_set():
                asker.send(make_query(MX1))

    floods = [threading.Thread(target=flood) for _ in range(2)]
    for one in floods:
        one.start()
    try:
        loop.start()
        wait_until(lambda: loop.progress > 100, DEADLINE_SECONDS, "the flood")
        loop.stop()
        assert not loop.runs
    finally:
        done.set()
        for one in floods:
            one.join()


def test_stop_leaves_no_descriptor_open(make_native_loop: MakeLoop) -> None:
    loop, _ = make_native_loop()
    loop.start()
    wake = loop.loop.wake
    os.fstat(wake)
    loop.stop()
    with pytest.raises(OSError, match="Bad file descriptor"):
        os.fstat(wake)
    assert loop.loop.waited_seconds is None


def test_a_loop_reports_how_long_it_waited_for_a_core(
    make_native_loop: MakeLoop, monkeypatch: pytest.MonkeyPatch
) -> None:
    skip_in_gvisor("/proc/PID/schedstat")
    loop, port = make_native_loop()
    began = time.monotonic()
    loop.start()
    with client(port) as asker:
        asker.send(make_query(MX1))
        asker.recv(4096)
        waited: float = loop.loop.waited_seconds
        assert 0 <= waited <= time.monotonic() - began
        # Without the kernel's scheduler statistics, no waiting time is reported and queries are
        # still answered.
        other, port = make_native_loop()
        monkeypatch.setattr("rrdns.server.threads._SCHEDULE", "/nowhere")
        other.start()
    with client(port) as asker:
        asker.send(make_query(MX1))
        asker.recv(4096)
    assert other.loop.waited_seconds is None
