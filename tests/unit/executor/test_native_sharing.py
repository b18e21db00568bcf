"""A compiled table shares memory with its predecessor and with the Python table."""

import gc
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
from support.stages.executors import require_native
from support.wire.queries import make_query, opt
from support.worlds.assessments import Assessed
from support.worlds.tables import UDP4, expected, rcode, usual

from rrdns.dns.query import OPTION_KEEPALIVE, OPTION_NSID
from rrdns.model.domains import DomainMap
from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import NOERROR, REFUSED
from rrdns.model.shards import Shards
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import SLOTS, Table

CONFIG, SNAPSHOT, TABLE = usual()
MX1 = from_text("mx1.example.com.")
DOWN = {each.key: Assessed.DOWN for each in targets_of(CONFIG) if each.address.endswith(".11")}


@pytest.fixture(autouse=True, scope="module")
def built() -> None:
    require_native()


def executor_of(table: Any) -> Any:
    from rrdns.executor._native import NativeExecutor

    return NativeExecutor(table)


def native(table: Table, previous: Any = None) -> Any:
    from rrdns.executor._native import NativeTable

    return NativeTable(table, previous)


def test_a_change_reads_its_own_names_and_no_others() -> None:
    first = native(TABLE)
    assert first.read == len(TABLE.names)
    second = native(compile_table(make_snapshot(CONFIG, DOWN), 2, TABLE), first)
    assert second.read == 2
    apex = from_text("wild.example.")
    zones = {**SNAPSHOT.zones, apex: replace(SNAPSHOT.zones[apex])}
    table = compile_table(replace(SNAPSHOT, zones=zones), 3, second.table)
    assert native(table, second).read == 2 + 2
    assert native(table, native(table)).read == 0


def test_names_are_found_however_many_there_are() -> None:
    names = Shards.of({b"\7%07d" % number + MX1: TABLE.names[MX1] for number in range(3000)})
    first = native(replace(TABLE, names=names))
    more = names.changed({b"\1x" + name: TABLE.names[MX1] for name in list(names)[:2999]})
    for table in (first, native(replace(TABLE, names=more), first)):
        executor = executor_of(table)
        for name in list(table.table.names)[::97]:
            assert rcode(executor.execute(make_query(name), UDP4)) == NOERROR
        assert rcode(executor.execute(make_query(b"\1n" + MX1), UDP4)) == REFUSED


def test_domains_are_read_where_they_stand() -> None:
    # The C code reads a DomainMap in place, using Python's own hash of the names. Only a plain dict
    # has to be converted first.
    profile = SNAPSHOT.profiles["default"]
    names = [from_text(f"customer{number}.test.") for number in range(500)]
    for domains in (dict.fromkeys(names, profile), DomainMap.of(dict.fromkeys(names, profile))):
        snapshot = replace(SNAPSHOT, domains=domains)
        executor = executor_of(compile_table(snapshot, 1))
        for name in (*names[::50], from_text("customer.test."), from_text("customer500.test.")):
            packet = make_query(name, "MX")
            assert executor.execute(packet, UDP4) == expected(packet, snapshot)


def test_domains_of_any_depth_are_found() -> None:
    profile = SNAPSHOT.profiles["default"]
    names = [b"\1d" * depth + b"\0" for depth in (1, 2, 63, 64, 65, 127)]
    snapshot = replace(SNAPSHOT, domains=dict.fromkeys(names, profile))
    executor = executor_of(compile_table(snapshot, 1))
    for depth in range(128):
        packet = make_query(b"\1d" * depth + b"\0", "MX")
        said = executor.execute(packet, UDP4)
        assert said == expected(packet, snapshot)
        assert said is not None


@pytest.mark.parametrize("change", [{}, {"identity": b"other"}, {"tcp_idle_timeout_seconds": 77}])
def test_options_are_taken_over_unless_they_changed(change):
    snapshot, slot = replace(SNAPSHOT, **change), SLOTS.index(("tcp", "ipv4"))
    executor = executor_of(native(compile_table(snapshot, 2, TABLE), native(TABLE)))
    query = make_query(MX1, tail=opt(options=[(OPTION_NSID, b""), (OPTION_KEEPALIVE, b"")]))
    assert executor.execute(query, slot) == expected(query, snapshot, slot)


@pytest.mark.parametrize("holder", ["_Domains", "_Block"])
def test_buffers_are_released_when_a_reference_cycle_is_collected(holder):
    from rrdns.executor import _native

    first, second = bytearray(), bytearray()
    source = SimpleNamespace(slots=first, blob=second, hashes=first, ends=second, records=b"")
    # The collector clears the oldest object first, so the holder must be older than the cycle.
    gc.collect()
    cycle = [getattr(_native, holder)(source)]
    cycle.append(cycle)
    with pytest.raises(BufferError):
        first.append(0)
    del cycle
    gc.collect()
    first.append(1)
    second.append(2)
    assert first + second == b"\1\2"
