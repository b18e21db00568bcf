"""Names between two of our zone apexes exist as empty non-terminals, even without records."""

from collections.abc import Iterator
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.stages.domain_loops import KINDS, use_loops
from support.stages.executors import Maker
from support.worlds.snapshots import contents

from rrdns.config.files.loader import load
from rrdns.dns.lookup import OutcomeKind, lookup
from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.index import index_of
from rrdns.model.names import ROOT, Name, from_text, suffix_offsets
from rrdns.model.rrtypes import AAAA, DS, MX, A
from rrdns.model.settings import Config, Limits, ServerSettings
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import Profile, Zone
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

CONFIG = """
nodes: {server1: {primary: 192.0.2.11}, server2: {primary: 192.0.2.21}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
    records:
      "*": {type: A, value: 192.0.2.80}
      deep.static: {type: A, value: 192.0.2.81}
  z.y.deep.static.example.com: {nameservers: {ns1.example.com: [], ns2.example.com: []}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
domains: [{names: [a.b.c.example.com, customer.test, x.w.customer.test, alone.test]}]
"""


@pytest.fixture(params=KINDS, autouse=True, scope="module")
def loops(request: pytest.FixtureRequest) -> Iterator[None]:
    """Run every test with both the Python and the Cython version of the domain map code."""
    with pytest.MonkeyPatch.context() as patch:
        use_loops(request.param, patch)
        yield


@pytest.fixture(scope="module")
def snapshot(loops: None, tmp_path_factory: pytest.TempPathFactory) -> Snapshot:
    path = tmp_path_factory.mktemp("config") / "rrdns.yaml"
    path.write_text(CONFIG)
    return make_snapshot(load(path).config, {})


@pytest.fixture(scope="module")
def table(snapshot: Snapshot) -> Table:
    return compile_table(snapshot, 1)


def still(_host: Name, _rrtype: int) -> int:
    return 0


def test_which_they_are(snapshot: Snapshot) -> None:
    assert snapshot.apex_ancestors == {
        from_text(name)
        for name in (
            "b.c.example.com", "c.example.com", "w.customer.test",
            "y.deep.static.example.com", "deep.static.example.com", "static.example.com",
        )
    }  # fmt: skip


@settings(max_examples=20)
@given(st.data())
@pytest.mark.untraced
def test_they_are_all_that_stand_between_two_apexes(data: st.DataObject) -> None:
    names = st.lists(st.sampled_from((b"\1a", b"\1b", b"\2cc")), max_size=5).map(
        lambda labels: b"".join(labels) + ROOT
    )
    apexes = data.draw(st.lists(names, max_size=8, unique=True))
    static = contents("", "test.")
    config = Config(
        path="/rrdns.yaml",
        sha256="",
        server=ServerSettings((), None, "/control"),
        limits=Limits(),
        probe_concurrency=1,
        nodes=(),
        zones={apex: Zone(apex, static) for apex in apexes[::2]},
        profiles={},
        domains=dict.fromkeys(apexes[1::2], Profile("default", static)),
    )
    found = index_of(config).ancestors.between
    above = {apex: [apex[offset:] for offset in suffix_offsets(apex)][1:] for apex in apexes}
    assert found == {
        name
        for ancestors in above.values()
        for number, name in enumerate(ancestors)
        if not any(each in apexes for each in ancestors[: number + 1])
        and any(each in apexes for each in ancestors[number + 1 :])
    }


@pytest.mark.parametrize(
    ("name", "rrtype", "kind"),
    [
        ("b.c.example.com", MX, OutcomeKind.NODATA),
        ("c.example.com", A, OutcomeKind.NODATA),
        ("c.example.com", DS, OutcomeKind.NODATA),
        ("w.customer.test", A, OutcomeKind.NODATA),
        ("y.deep.static.example.com", AAAA, OutcomeKind.NODATA),
        ("deep.static.example.com", A, OutcomeKind.ANSWER),
        # The closest encloser is an empty non-terminal, and has no wildcard below it.
        ("q.c.example.com", A, OutcomeKind.NXDOMAIN),
        ("q.w.customer.test", A, OutcomeKind.NXDOMAIN),
        # Any other name matches a wildcard or gets NXDOMAIN.
        ("q.example.com", A, OutcomeKind.ANSWER),
        ("q.customer.test", A, OutcomeKind.NXDOMAIN),
        ("a.b.c.example.com", MX, OutcomeKind.ANSWER),
    ],
)
def test_they_exist_without_data(
    make_executor: Maker,
    snapshot: Snapshot,
    table: Table,
    name: str,
    rrtype: int,
    kind: OutcomeKind,
) -> None:
    assert lookup(snapshot, from_text(name), rrtype, still).kind is kind
    executor = make_executor(table)
    packet = bytes.fromhex("77770000000100000000 0000") + from_text(name)
    packet += rrtype.to_bytes(2, "big") + b"\0\1"
    said = executor.execute(packet, 0)
    expected = respond(packet, snapshot, QueryContext(Transport.UDP), rotation=still)
    assert said is None or said == expected


def test_without_them_nothing_is_left_to_the_responder(
    make_executor: Maker, snapshot: Snapshot
) -> None:
    alone = replace(snapshot, apex_ancestors=frozenset())
    packet = bytes.fromhex("77770000000100000000 0000") + from_text("q.customer.test") + b"\0\1\0\1"
    for world in (snapshot, alone):
        assert make_executor(compile_table(world, 1)).execute(packet, 0) is not None
