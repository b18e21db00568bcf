"""Runs the golden cases against the responder and against the table of precompiled answers."""

from collections.abc import Callable
from dataclasses import replace

import pytest
from support.stages.executors import Maker
from support.wrong import wrong

from golden.case import CLIENT, Case, check
from golden.cases import CASES
from golden.options import OPTIONS
from rrdns.dns.lookup import Rotation
from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.executor.python import PythonExecutor
from rrdns.model.snapshot import Snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import SLOTS, Table

TRANSPORTS = pytest.mark.parametrize("transport", list(Transport))
# A whole minute, like the timestamps in server cookies.
NOW = 1_700_000_040
NAMED = {case.name: case for case in CASES}


def at(index: int) -> Rotation:
    """Return a round-robin rotation that is fixed at `index`."""
    return lambda _host, _rrtype: index


@pytest.fixture(scope="module")
def golden_table(golden_snapshot: Snapshot) -> Table:
    return compile_table(golden_snapshot, 1)


@TRANSPORTS
def test_the_responder_answers(golden_snapshot: Snapshot, transport: Transport) -> None:
    context = QueryContext(transport, CLIENT, NOW)

    def answers(case: Case) -> None:
        packet = case.sent(NOW)
        # The set removes duplicates: most replies do not depend on the round-robin position.
        for reply in {
            respond(packet, golden_snapshot, context, rotation=at(index)) for index in range(3)
        }:
            check(case, reply, tcp=transport is Transport.TCP, unix_now=NOW)

    assert wrong(NAMED, answers) == {}


@TRANSPORTS
def test_the_table_has_the_responders_bytes(
    make_executor: Maker, golden_snapshot: Snapshot, golden_table: Table, transport: Transport
) -> None:
    slot, context = SLOTS.index((str(transport), "ipv4")), QueryContext(transport, CLIENT, NOW)

    def answers_alike(case: Case) -> None:
        executor = make_executor(golden_table)
        executor.set_time(NOW + 30)
        sent = case.sent(NOW)
        for index in range(4):
            reply = executor.execute(sent, slot, CLIENT)
            # Only the C executor may answer more than required, such as names with zero bytes in a
            # label.
            assert reply is not None or not case.hit
            assert reply is None or case.hit or not isinstance(executor, PythonExecutor)
            if reply is not None:
                assert reply == respond(sent, golden_snapshot, context, rotation=at(index))

    assert wrong(NAMED, answers_alike) == {}


@TRANSPORTS
def test_nothing_is_disclosed_unless_configured(
    golden_snapshot: Snapshot, transport: Transport
) -> None:
    silent = replace(golden_snapshot, identity=None, version=None, cookie_secrets=())

    def tells_nothing(case: Case) -> None:
        reply = respond(
            case.sent(NOW), silent, QueryContext(transport, CLIENT, NOW), rotation=at(0)
        )
        untold = replace(case, options=())
        if case.name.startswith("CH ") and "status" not in case.name:
            untold = replace(untold, rcode="REFUSED", aa=False, answer=())
        check(untold, reply, tcp=transport is Transport.TCP, unix_now=NOW)

    assert wrong({case.name: case for case in OPTIONS}, tells_nothing) == {}


def test_every_name_is_queried_once() -> None:
    assert len(NAMED) == len(CASES) >= 700


@pytest.mark.parametrize("ask_again", [lambda packet: packet, bytes.upper], ids=["same", "upper"])
def test_a_plan_that_is_remembered_answers_alike(
    make_executor: Maker,
    golden_snapshot: Snapshot,
    golden_table: Table,
    ask_again: Callable[[bytes], bytes],
) -> None:
    # Use one executor for all cases, to check that state from one packet never affects the next.
    executor = make_executor(golden_table)
    executor.set_time(NOW)
    context = QueryContext(Transport.UDP, CLIENT, NOW)
    turns: dict[tuple[bytes, int], int] = {}

    def rotation(host: bytes, rrtype: int) -> int:
        turns[host, rrtype] = turns.get((host, rrtype), -1) + 1
        return turns[host, rrtype]

    for case in (*CASES, *reversed(CASES)):
        whole = case.sent(NOW)
        end = len(whole) - 4
        sent = whole[:12] + ask_again(whole[12:end]) + whole[end:]
        reply = executor.execute(sent, 0, CLIENT)
        if reply is not None:
            assert reply == respond(sent, golden_snapshot, context, rotation=rotation)
        else:
            # A query without a precompiled answer must also advance the executor's round-robin
            # position.
            respond(sent, golden_snapshot, context, rotation=executor.turn)
            respond(sent, golden_snapshot, context, rotation=rotation)
