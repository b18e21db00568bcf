import random
from collections.abc import Mapping
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.wire.queries import make_query, opt
from support.worlds.assessments import Assessed
from support.worlds.tables import TCP4, UDP4, expected, rcode, usual

from rrdns.executor.python import PythonExecutor
from rrdns.model.assessment import Assessment
from rrdns.model.index import targets_of
from rrdns.model.names import ROOT, from_text
from rrdns.model.rrtypes import DS, MX, NOERROR, NS, NXDOMAIN, REFUSED, TXT
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import TargetKey
from rrdns.model.zones import RRset
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table

CONFIG, SNAPSHOT, TABLE = usual()
HOSTS = ("mx1.example.com.", "mx2.example.com.", "mx3.example.com.")
HOST_QUERIES = [make_query(name, rrtype) for name in HOSTS for rrtype in ("A", "AAAA", "TXT", "MX")]
NAMES = (
    *HOSTS,
    *("example.com.", "www.example.com.", "alias.example.com.", "a.b.c.example.com."),
    *("b.c.example.com.", "nothing.example.com.", "x.nothing.example.com.", "ns1.example.com."),
    *("customer.test.", "www.customer.test.", "x.y.customer.test.", "y.customer.test."),
    *("q.customer.test.", "sub.example.com.", "www.sub.example.com.", "q.sub.example.com."),
    *("wild.test.", "q.wild.test.", "wild.example.", "q.wild.example.", "child.wild.example."),
    *("below.child.wild.example.", "*.wild.example.", "com.", "test.", "elsewhere.net.", "."),
)
TYPES = ("A", "AAAA", "MX", "NS", "SOA", "TXT", "CNAME", "DS", "ANY", "HTTPS", 65280)


def name_of(octets: int, apex: bytes = b"") -> bytes:
    """Return a name of `octets` bytes: labels of maximum length, then `apex` or the root."""
    apex = apex or b"\0"
    remaining = octets - len(apex)
    labels = b""
    while remaining:
        label = min(remaining - 1, 63)
        # Never leave exactly one byte to fill: a label needs at least two.
        label -= remaining - 1 - label == 1
        labels += bytes([label]) + b"q" * label
        remaining -= 1 + label
    return labels + apex


def with_domains(snapshot: Snapshot, *domains: bytes) -> Snapshot:
    """The snapshot with more domains of its default profile."""
    more = dict.fromkeys(domains, snapshot.profiles["default"])
    return replace(snapshot, domains={**snapshot.domains, **more})


def with_profile_rrset(prefix: bytes, rrset: RRset) -> Snapshot:
    """A snapshot without domains, whose default profile has one additional RRset."""
    default = SNAPSHOT.profiles["default"]
    rrsets = {owner: dict(types) for owner, types in default.contents.rrsets.items()}
    rrsets.setdefault(prefix, {})[rrset.rrtype] = rrset
    changed = replace(default, contents=replace(default.contents, rrsets=rrsets))
    return replace(SNAPSHOT, profiles={"default": changed}, domains={})


@pytest.mark.parametrize("slot", [UDP4, TCP4])
@pytest.mark.untraced
def test_every_answer_is_the_responders_or_a_miss(slot: int) -> None:
    hits = set()
    for name in NAMES:
        for rrtype in TYPES:
            for tail in (b"", opt(), opt(512, flags=0x8000)):
                packet = make_query(name, rrtype, tail=tail)
                said = PythonExecutor(TABLE).execute(packet, slot)
                if said is not None:
                    hits.add((name, rrtype))
                    assert said == expected(packet, SNAPSHOT, slot), (name, rrtype)
    ordinary = {
        (name, rrtype)
        for name in (*HOSTS, "customer.test.", "q.customer.test.", "elsewhere.net.")
        for rrtype in ("A", "AAAA", "MX", "TXT", "HTTPS", 65280)
    }
    assert ordinary <= hits


@pytest.mark.untraced
def test_incremental_compilation_matches_a_full_one() -> None:
    keys = [target.key for target in targets_of(CONFIG)]
    chosen = random.Random(5)

    @given(
        st.lists(st.dictionaries(st.sampled_from(keys), st.sampled_from(Assessed.ALL)), max_size=4)
    )
    @settings(max_examples=15)
    def check(steps: list[Mapping[TargetKey, Assessment]]) -> None:
        table = compile_table(make_snapshot(CONFIG, {}), 1)
        for healths in steps:
            snapshot = make_snapshot(CONFIG, healths)
            table = compile_table(snapshot, table.generation + 1, table)
            full = compile_table(snapshot, 9)
            turn = chosen.randrange(1000)
            for packet in HOST_QUERIES:
                stepped = PythonExecutor(table, turn).execute(packet, UDP4)
                whole = PythonExecutor(full, turn).execute(packet, UDP4)
                assert stepped == whole == expected(packet, snapshot, UDP4, turn)

    check()


# --- Answer templates that many names share ---------------------------------------------------


LENGTHS = (1, 3, *range(5, 256))


@pytest.mark.untraced
def test_domains_of_all_lengths_are_answered_as_the_responder_does() -> None:
    domains = [name_of(octets) for octets in LENGTHS]
    snapshot = with_domains(SNAPSHOT, *domains[1:])
    executor = PythonExecutor(compile_table(snapshot, 1))
    for domain in domains[1:]:
        below = [prefix + domain for prefix in (b"\1x\1y", b"\1y", b"\2zz")]
        for name in (domain, *(name for name in below if len(name) <= 255)):
            for rrtype in ("MX", "SOA", "A", "TXT"):
                packet = make_query(name, rrtype, tail=opt())
                assert executor.execute(packet, UDP4) == expected(packet, snapshot)


def test_names_of_all_lengths_outside_are_refused() -> None:
    executor = PythonExecutor(TABLE)
    for octets in LENGTHS:
        packet = make_query(name_of(octets), tail=opt())
        said = executor.execute(packet, UDP4)
        assert said == expected(packet, SNAPSHOT)
        assert rcode(said) == REFUSED


def test_names_of_all_lengths_in_a_zone_do_not_exist() -> None:
    executor = PythonExecutor(TABLE)
    apex = from_text("example.com.")
    for octets in range(len(apex) + 2, 256):
        packet = make_query(name_of(octets, apex), tail=opt())
        said = executor.execute(packet, UDP4)
        assert said == expected(packet, SNAPSHOT)
        assert rcode(said) == NXDOMAIN


def test_records_without_a_template_are_never_called_absent() -> None:
    # Each MX target appears twice, and some repeats would need a compression pointer beyond the
    # 14-bit limit.
    exchanges = [b"\0\12" + bytes([60]) + b"%060d" % number + ROOT for number in range(300)]
    exchanges += [b"\0\24" + exchange[2:] for exchange in exchanges]
    snapshot = with_profile_rrset(b"", RRset(MX, 60, tuple(exchanges)))
    snapshot = with_domains(snapshot, *(name_of(octets) for octets in (3, 100, 255)))
    table = compile_table(snapshot, 1)
    assert not table.profiles["default"].entries.keys() & {b"\0\17\0\1"}
    for domain in snapshot.domains:
        for rrtype in ("MX", "SOA", "NS", "A", "TXT", "HTTPS"):
            packet = make_query(domain, rrtype)
            said = PythonExecutor(table).execute(packet, TCP4)
            assert said is None or said == expected(packet, snapshot, TCP4)
        assert PythonExecutor(table).execute(make_query(domain, "MX"), TCP4) is None


@pytest.mark.untraced
def test_pointers_at_the_edge_of_their_reach_are_never_written_wrong() -> None:
    # The last record has a compression pointer to the previous one, whose offset is near the 14-bit
    # limit: below it for short QNAMEs, above it for long ones.
    domains = [name_of(octets) for octets in (3, 11, 65, 66, 128, 255)]
    templated = set()
    for filler in range(15950, 16400, 30):
        one = b"\0\12" + from_text("one.last.test.")
        two = b"\0\12" + from_text("two.last.test.")
        snapshot = with_profile_rrset(b"", RRset(MX, 60, (*_filling(filler), one, two)))
        snapshot = with_domains(snapshot, *domains)
        executor = PythonExecutor(compile_table(snapshot, 1))
        for domain in domains:
            packet = make_query(domain, "MX")
            said = executor.execute(packet, TCP4)
            assert said is None or said == expected(packet, snapshot, TCP4)
            templated.add(said is not None)
    assert templated == {True, False}


def test_no_sample_fits_a_prefix_of_full_length() -> None:
    prefix = name_of(253)[:-1]
    snapshot = with_profile_rrset(prefix, RRset(TXT, 60, (b"\3far",)))
    snapshot = with_domains(snapshot, b"\1d\0")
    executor = PythonExecutor(compile_table(snapshot, 1))
    for rrtype in ("TXT", "A"):
        packet = make_query(prefix + b"\1d\0", rrtype)
        said = executor.execute(packet, UDP4)
        assert said is None or said == expected(packet, snapshot)


def test_a_zone_whose_apex_is_too_long_for_names_below() -> None:
    apex = name_of(255)
    zone = replace(SNAPSHOT.zones[from_text("wild.example.")], apex=apex)
    rrsets = {b"": zone.contents.rrsets[b""]}
    zone = replace(zone, contents=replace(zone.contents, rrsets=rrsets))
    snapshot = replace(SNAPSHOT, zones={**SNAPSHOT.zones, apex: zone})
    table = compile_table(snapshot, 1)
    branch = table.names[apex].branch
    assert branch is not None
    assert branch.nxdomain is None
    packet = make_query(apex, "NS", tail=opt())
    assert PythonExecutor(table).execute(packet, UDP4) == expected(packet, snapshot)


def test_a_long_apex_with_the_one_queried_name_has_no_template() -> None:
    apex = name_of(250)
    zone = replace(SNAPSHOT.zones[from_text("wild.example.")], apex=apex)
    rrsets = {b"": zone.contents.rrsets[b""], b"\1\xf0": {TXT: RRset(TXT, 60, (b"\3odd",))}}
    zone = replace(zone, contents=replace(zone.contents, rrsets=rrsets))
    table = compile_table(replace(SNAPSHOT, zones={apex: zone}), 1)
    branch = table.names[apex].branch
    assert branch is not None
    assert branch.nxdomain is None


def test_a_profile_with_a_delegation_leaves_names_below_it_to_the_responder() -> None:
    snapshot = with_profile_rrset(b"\5child", RRset(NS, 60, (from_text("ns1.example.com."),)))
    snapshot = with_domains(snapshot, from_text("customer.test."))
    executor = PythonExecutor(compile_table(snapshot, 1))
    for name in ("child.customer.test.", "q.child.customer.test."):
        assert executor.execute(make_query(name), UDP4) is None
    packet = make_query("q.customer.test.")
    assert executor.execute(packet, UDP4) == expected(packet, snapshot)
    assert rcode(executor.execute(make_query("customer.test.", "MX"), UDP4)) == NOERROR


def test_a_wildcard_answer_is_a_template() -> None:
    executor = PythonExecutor(TABLE)
    for name in ("q.wild.example.", "a.q.wild.example.", "q.wild.test.", "*.wild.example."):
        for rrtype in ("TXT", "MX", "A"):
            packet = make_query(name, rrtype)
            assert executor.execute(packet, UDP4) == expected(packet, SNAPSHOT)


def test_names_below_delegations_are_the_responders() -> None:
    executor = PythonExecutor(TABLE)
    for name in ("child.wild.example.", "q.child.wild.example."):
        assert executor.execute(make_query(name, "TXT"), UDP4) is None


def test_a_host_below_a_delegation_or_a_deeper_apex_is_not_compiled() -> None:
    apex = from_text("example.com.")
    zone = SNAPSHOT.zones[apex]
    rrsets = {**zone.contents.rrsets, b"\3mx1": {NS: RRset(NS, 60, (b"\2ns\0",))}}
    cut = replace(zone, contents=replace(zone.contents, rrsets=rrsets))
    config = replace(CONFIG, zones={**CONFIG.zones, apex: cut})
    down = {target.key: Assessed.DOWN for target in targets_of(config)[:2]}
    first = compile_table(make_snapshot(config, {}), 1)
    second = compile_table(make_snapshot(config, down), 2, first)
    for table in (first, second):
        assert PythonExecutor(table).execute(make_query("mx1.example.com."), UDP4) is None
        for packet in HOST_QUERIES[4:]:
            said = PythonExecutor(table).execute(packet, UDP4)
            assert said is None or said == expected(packet, table.snapshot)


def test_names_hidden_by_a_deeper_apex_are_that_ones() -> None:
    snapshot = with_domains(SNAPSHOT, from_text("b.c.example.com."))
    executor = PythonExecutor(compile_table(snapshot, 1))
    for name in ("b.c.example.com.", "a.b.c.example.com.", "c.example.com.", "q.c.example.com."):
        for rrtype in ("TXT", "MX"):
            packet = make_query(name, rrtype)
            assert executor.execute(packet, UDP4) == expected(packet, snapshot)


def test_a_zone_with_a_name_of_the_samples_has_no_template() -> None:
    apex = from_text("example.com.")
    zone = SNAPSHOT.zones[apex]
    rrsets = {**zone.contents.rrsets, b"\1\xf0": {TXT: RRset(TXT, 60, (b"\3odd",))}}
    zone = replace(zone, contents=replace(zone.contents, rrsets=rrsets))
    snapshot = replace(SNAPSHOT, zones={**SNAPSHOT.zones, apex: zone})
    executor = PythonExecutor(compile_table(snapshot, 1))
    assert executor.execute(make_query("absent.example.com."), UDP4) is None
    packet = make_query(b"\1\xf0" + apex)
    assert executor.execute(packet, UDP4) == expected(packet, snapshot)


def test_ds_at_a_domains_apex_belongs_to_the_zone_above() -> None:
    snapshot = with_profile_rrset(b"", RRset(DS, 60, (b"\0\1\15\2" + b"\xab" * 32,)))
    below = from_text("customer.example.com.")
    snapshot = with_domains(snapshot, below, from_text("customer.test."))
    executor = PythonExecutor(compile_table(snapshot, 1))
    for domain in snapshot.domains:
        assert executor.execute(make_query(domain, "DS"), UDP4) is None


def _filling(octets: int) -> list[bytes]:
    """Return MX RDATAs with unrelated names, whose encoded records total `octets` bytes."""
    rdatas = []
    number = 0
    while octets:
        # Each record has 12 bytes before its RDATA. Leave either no bytes or enough for another
        # record.
        size = octets if octets <= 77 else min(77, octets - 20)
        label = b"%0*d" % (size - 12 - 2 - 2, number)
        rdatas.append(b"\0\12" + bytes([len(label)]) + label + ROOT)
        octets -= size
        number += 1
    return rdatas
