"""Tests that precompiled answers to DO queries for a signed zone match the responder's."""

from dataclasses import replace

import pytest
from support.stages.executors import Maker
from support.wire.queries import make_query, opt
from support.worlds.assessments import Assessed
from support.worlds.signing import signed
from support.worlds.tables import TCP4, UDP4, configure, expected, rcode

from rrdns.features.dnssec import table_denial as denial
from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import NOERROR, NXDOMAIN, TXT
from rrdns.model.shards import differing
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table

CONFIG = configure()
SNAPSHOT = signed(make_snapshot(CONFIG, {}))
TABLE = compile_table(SNAPSHOT, 1)
DO = opt(4096, flags=0x8000)
MX3 = "mx3.example.com."
ABSENT = (
    "absent.example.com.", "x.y.absent.example.com.", "a.example.com.", "zzz.example.com.",
    "q.mx1.example.com.", "x.c.example.com.", "a.x.b.c.example.com.", "0.a.b.c.example.com.",
    "!.example.com.", "\\001.example.com.", "mx1\\001.example.com.",
)  # fmt: skip
THERE = ("example.com.", "ns1.example.com.", "www.example.com.", "b.c.example.com.", MX3)


@pytest.mark.parametrize("slot", [UDP4, TCP4])
@pytest.mark.untraced
def test_names_and_missing_names_are_answered_with_proofs(make_executor: Maker, slot: int) -> None:
    for name in (*THERE, *ABSENT):
        for rrtype in ("A", "AAAA", "TXT", "MX", "SOA", "NS"):
            packet = make_query(name, rrtype, tail=DO)
            said = make_executor(TABLE).execute(packet, slot)
            assert said is not None, (name, rrtype)
            assert said == expected(packet, SNAPSHOT, slot), (name, rrtype)
            assert rcode(said) == (NXDOMAIN if name in ABSENT else NOERROR)
            plain = make_query(name, rrtype)
            assert make_executor(TABLE).execute(plain, slot) == expected(plain, SNAPSHOT, slot)


def test_each_set_of_a_host_has_its_signature(make_executor: Maker) -> None:
    executor, packet = make_executor(TABLE), make_query(MX3, tail=DO)
    said = {executor.execute(packet, TCP4) for _ in range(6)}
    assert said == {expected(packet, SNAPSHOT, TCP4, turn) for turn in range(3)}


def test_a_wildcard_answer_has_a_proof(make_executor: Maker) -> None:
    executor = make_executor(TABLE)
    for name in ("x.wild.example.", "b.wild.example.", "x.y.wild.example.", "zz.WILD.example."):
        for rrtype in ("TXT", "A", "MX"):
            packet = make_query(name, rrtype, tail=DO)
            said = executor.execute(packet, TCP4)
            assert said is not None, (name, rrtype)
            assert said == expected(packet, SNAPSHOT, TCP4), (name, rrtype)


def test_domains_without_presignatures_stay_with_the_responder(make_executor: Maker) -> None:
    executor = make_executor(TABLE)
    for name in ("customer.test.", "x.customer.test."):
        assert executor.execute(make_query(name, "TXT", tail=DO), UDP4) is None
        assert executor.execute(make_query(name, "TXT"), UDP4) is not None
    for rrtype in ("DNSKEY", "NSEC"):
        assert executor.execute(make_query("example.com.", rrtype), UDP4) is None
    # DO queries for the domains of an unsigned profile need no signatures or proofs.
    table = compile_table(signed(make_snapshot(CONFIG, {}), ["default"]), 2, TABLE)
    packet = make_query("customer.test.", "MX", tail=DO)
    assert make_executor(table).execute(packet, UDP4) == expected(packet, table.snapshot)


def test_the_gaps_of_a_large_zone_stay_with_the_responder(
    make_executor: Maker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(denial, "MAX_LINKS", 3)
    executor = make_executor(compile_table(SNAPSHOT, 1))
    assert executor.execute(make_query("absent.example.com.", tail=DO), UDP4) is None
    assert executor.execute(make_query("absent.example.com."), UDP4) is not None


def following(snapshot: Snapshot, before: Snapshot) -> Snapshot:
    """Return `snapshot` with the signing data of `before`."""
    return replace(snapshot, signed=before.signed)


def test_a_health_change_signs_only_the_affected_hosts(make_executor: Maker) -> None:
    executor, table = make_executor(TABLE), TABLE
    keys = {each.address: each.key for each in targets_of(CONFIG)}
    for down, names in (
        (["192.0.2.11"], {"mx1.example.com.", MX3}),
        (["192.0.2.11", "192.0.2.21"], {"mx1.example.com.", MX3}),
    ):
        healths = {keys[address]: Assessed.DOWN for address in down}
        before, snapshot = table, make_snapshot(CONFIG, healths, previous=table.snapshot)
        table = compile_table(following(snapshot, before.snapshot), 2, before)
        assert set(differing(before.names, table.names)) == set(map(from_text, names))
        executor.adopt(table)
        for name in (*THERE, *ABSENT):
            packet = make_query(name, "A", tail=DO)
            assert len(executor.execute(packet, TCP4) or b"") == len(
                expected(packet, table.snapshot, TCP4) or b""
            )


def test_proofs_follow_when_a_host_loses_a_family(make_executor: Maker) -> None:
    ipv6 = {
        one.key: Assessed.DOWN if ":" in one.address else Assessed.UP for one in targets_of(CONFIG)
    }
    snapshot = following(make_snapshot(CONFIG, ipv6, previous=SNAPSHOT), SNAPSHOT)
    table = compile_table(snapshot, 2, TABLE)
    for name in (*THERE, *ABSENT):
        for rrtype in ("A", "AAAA", "TXT"):
            packet = make_query(name, rrtype, tail=DO)
            said = make_executor(table).execute(packet, TCP4)
            assert said == expected(packet, snapshot, TCP4), (name, rrtype)


def test_new_signatures_affect_only_their_zone() -> None:
    apex = from_text("wild.example.")
    again = signed(make_snapshot(CONFIG, {})).signed
    snapshot = replace(SNAPSHOT, signed={**SNAPSHOT.signed, apex: again[apex]})
    table = compile_table(snapshot, 2, TABLE)
    assert set(differing(TABLE.names, table.names)) == {apex, b"\1*" + apex}


def test_a_gap_that_no_name_fits_into_is_left_out(make_executor: Maker) -> None:
    apex = from_text("example.com.")
    zone = SNAPSHOT.zones[apex]
    # After a label of maximum length, the compiler cannot build a nonexistent sample name, so this
    # NSEC gap is not precompiled.
    long = {b"\x3f" + b"q" * 63: {TXT: RRset(TXT, 60, (b"\1t",))}}
    contents = replace(zone.contents, rrsets={**zone.contents.rrsets, **long})
    zones = {**SNAPSHOT.zones, apex: replace(zone, contents=contents)}
    snapshot = signed(replace(SNAPSHOT, zones=zones, signed={}))
    executor = make_executor(compile_table(snapshot, 1))
    for name, is_hit in (("qz.example.com.", False), ("absent.example.com.", True)):
        packet = make_query(name, tail=DO)
        assert executor.execute(packet, TCP4) == (
            expected(packet, snapshot, TCP4) if is_hit else None
        )
