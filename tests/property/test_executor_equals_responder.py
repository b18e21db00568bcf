"""For any zones and packet, an executor gives the same reply as the responder, or none."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from support.stages.executors import BUILT, Executor
from support.wire.queries import RD, message, opt, question
from support.worlds.signing import presigned, signed
from support.worlds.strategies import (
    CLIENTS,
    NOW,
    Asked,
    configs,
    healths,
    names,
    overrides,
    queries,
)

from rrdns.config.files.loader import load
from rrdns.dns.lookup import OutcomeKind, lookup
from rrdns.dns.options import QueryContext, Transport, cookie_time
from rrdns.dns.query import limit_bytes, scan
from rrdns.dns.responder import respond
from rrdns.executor.rotation import continuation
from rrdns.model.names import Name
from rrdns.model.rrtypes import (
    AAAA,
    CNAME,
    DNSKEY,
    DS,
    MX,
    NS,
    NXDOMAIN,
    SERVFAIL,
    SOA,
    TXT,
    A,
)
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table
from rrdns.table.table import Table

# Hypothesis is seeded, so a failure reproduces on every machine.
BOUNDED = settings(max_examples=15, suppress_health_check=[HealthCheck.too_slow])
_UDP, _TCP = 0, 2
DO = opt(4096, flags=0x8000)
GOLDEN = Path(__file__).parents[1] / "golden" / "golden.yaml"


class Turns:
    """A round-robin counter per host and type that advances like an executor's."""

    def __init__(self) -> None:
        self.steps: dict[tuple[Name, int], int] = {}

    def __call__(self, host: Name, rrtype: int) -> int:
        step = self.steps.get((host, rrtype), 0)
        self.steps[host, rrtype] = step + 1
        return step

    def follow(self, old: Table, new: Table, leads: Mapping[tuple[Name, bytes], int]) -> None:
        """Carry the rotation over to a new table; `leads` counts each address's first places."""
        for one, other in zip(old.rotors, new.rotors, strict=True):
            led = {address: leads[one.host, address] for address in other.leads}
            positions = continuation(one, other, led)
            step = self.steps.get((one.host, one.rrtype), 0)
            self.steps[one.host, one.rrtype] = positions[step % len(positions)]


def _context(asked: Asked, unix_now: int = NOW) -> QueryContext:
    return QueryContext(Transport.TCP if asked.tcp else Transport.UDP, asked.client, unix_now)


def _compare(
    executors: Sequence[Executor], snapshot: Snapshot, asked: Asked, rotation: Turns
) -> None:
    context = _context(asked, cookie_time(NOW + asked.seconds))
    expected = respond(asked.packet, snapshot, context, rotation=rotation)
    for executor in executors:
        executor.set_time(NOW + asked.seconds)
        said = executor.execute(asked.packet, _TCP if asked.tcp else _UDP, asked.client)
        if said is None:
            # Without a precompiled answer, the responder uses the executor's round-robin position.
            said = respond(asked.packet, snapshot, context, rotation=executor.turn)
        assert said == expected


@pytest.mark.timeout(600)
@settings(BOUNDED, max_examples=15)
@given(st.data())
def test_executors_match_the_responder(data: st.DataObject) -> None:
    config = data.draw(configs())
    first = make_snapshot(config, data.draw(healths(config)))
    table = compile_table(first, 1)
    executors = [make(table) for make in BUILT]
    rotation = Turns()
    asked_first = data.draw(st.lists(queries(), min_size=3, max_size=8))
    for asked in asked_first:
        _compare(executors, first, asked, rotation)
    # A cached reply must not be reused for another client or at another time.
    for asked in asked_first:
        again = replace(asked, client=data.draw(st.sampled_from(CLIENTS)))
        _compare(executors, first, again, rotation)
    # When only health states change, the new answer table reuses most of the previous one.
    snapshot = make_snapshot(
        config, data.draw(healths(config)), overrides=data.draw(overrides()), previous=first
    )
    following = compile_table(snapshot, 2, table)
    rotation.follow(table, following, executors[0].leads())
    for executor in executors:
        assert executor.leads() == executors[0].leads()
        executor.adopt(following)
    for asked in data.draw(st.lists(queries(), min_size=3, max_size=8)):
        _compare(executors, snapshot, asked, rotation)


@settings(BOUNDED, max_examples=7)
@given(st.data())
@pytest.mark.slow
def test_executor_proofs_match_the_responder(data: st.DataObject) -> None:
    config = data.draw(configs())
    snapshot = presigned(signed(make_snapshot(config, data.draw(healths(config)))))
    executors = [make(compile_table(snapshot, 1)) for make in BUILT]
    rotation = Turns()
    types = st.sampled_from((MX, SOA, TXT, A, AAAA, DNSKEY, NS, DS, CNAME))
    for name, rrtype in data.draw(st.lists(st.tuples(names(), types), min_size=8, max_size=20)):
        packet = message(question(name, rrtype) + DO, counts=(1, 0, 0, 1))
        _compare(executors, snapshot, Asked(packet, tcp=True), rotation)


@BOUNDED
@given(st.data())
@pytest.mark.slow
def test_a_reply_respects_its_size_limit_and_the_query(data: st.DataObject) -> None:
    config = data.draw(configs())
    snapshot = make_snapshot(config, {})
    asked = data.draw(queries())
    query = scan(asked.packet)
    reply = respond(asked.packet, snapshot, _context(asked), rotation=Turns())
    if query is None:
        assert reply is None
        return
    assert reply is not None
    limit = 65535 if asked.tcp else limit_bytes(query.edns, snapshot.udp_payload)
    assert len(reply) <= limit
    assert reply[:2] == asked.packet[:2]
    assert reply[2] & 0xF8 == asked.packet[2] & 0x78 | 0x80
    assert not reply[3] & 0xF0
    assert reply[3] & 0x0F != SERVFAIL
    assert reply[12 : 12 + len(query.question)] == query.question


@BOUNDED
@given(st.data())
@pytest.mark.slow
def test_a_configured_host_has_an_address_whatever_its_nodes_do(data: st.DataObject) -> None:
    config = data.draw(configs())
    snapshot = make_snapshot(config, data.draw(healths(config)), overrides=data.draw(overrides()))
    for host in config.hosts():
        kinds = [lookup(snapshot, host.name, rrtype, Turns()).kind for rrtype in (A, AAAA)]
        assert OutcomeKind.ANSWER in kinds
        assert set(kinds) <= {OutcomeKind.ANSWER, OutcomeKind.NODATA}
        for rrtype in (A, AAAA, MX):
            query = b"\0\0\0\0\0\1\0\0\0\0\0\0" + host.name + rrtype.to_bytes(2, "big") + b"\0\1"
            reply = respond(query, snapshot, QueryContext(Transport.UDP), rotation=Turns())
            assert reply is not None
            assert reply[3] & 0x0F not in (SERVFAIL, NXDOMAIN)


@pytest.fixture(scope="module")
def golden() -> Table:
    return compile_table(make_snapshot(load(GOLDEN).config, {}), 1)


@settings(BOUNDED, max_examples=100)
@given(st.binary(max_size=300), st.booleans())
def test_arbitrary_bytes_never_raise(golden: Table, packet: bytes, tcp: bool) -> None:
    _compare([make(golden) for make in BUILT], golden.snapshot, Asked(packet, tcp), Turns())


@settings(BOUNDED, max_examples=100)
@given(st.binary(max_size=300), st.integers(0, 3), st.booleans())
def test_arbitrary_bytes_after_a_valid_header_never_raise(
    golden: Table, body: bytes, records: int, tcp: bool
) -> None:
    packet = message(body, counts=(1, 0, 0, records), flags=RD)
    _compare([make(golden) for make in BUILT], golden.snapshot, Asked(packet, tcp), Turns())
