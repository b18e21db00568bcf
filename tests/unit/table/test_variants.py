"""Address orders that are derived from a few sample replies must equal the responder's."""

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.wire.queries import make_query
from support.worlds.assessments import Assessed
from support.worlds.tables import UDP4, configure, expected

from rrdns.config.files.loader import load
from rrdns.dns.message import EncodedReply
from rrdns.executor.python import PythonExecutor
from rrdns.model.index import targets_of
from rrdns.model.names import Name, from_text
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot
from rrdns.table import compiler, templates
from rrdns.table.compiler import compile_table
from rrdns.table.variants import bodies_of, signed_bodies, turned_entry

START = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4"
NODES = 50
CONFIGURATION = (
    "nodes:\n"
    + "".join(
        f"  node{number}: {{primary: [192.0.2.{number}, '2001:db8::{number}'],"
        f" weight: {number % 4}}}\n"
        for number in range(1, NODES + 1)
    )
    + """
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts:
      mx1: {role: primary}
      mx2: {role: primary, policy: weighted, max_answers: 3}
      mx3: {role: primary, policy: random}
      mx4: {role: primary, max_answers: 1}
      mx5: {role: primary, max_answers: 100}
"""
)
HOSTS = [f"mx{number}.example.com." for number in range(1, 6)]


def _turns(count: int) -> list[tuple[bytes, ...]]:
    addresses = [bytes([192, 0, 2, number]) for number in range(count)]
    return [tuple(addresses[lead:] + addresses[:lead]) for lead in range(count)]


@settings(max_examples=20)
@given(st.integers(1, 12), st.integers(1, 4), st.integers(1, 3))
def test_records_that_differ_in_their_address_are_moved(
    count: int, samples: int, repeats: int
) -> None:
    variants = _turns(count) * repeats
    said = [START + START.join(variant) for variant in variants]
    asked: list[int] = []

    def say(step: int) -> bytes:
        asked.append(step)
        return said[step]

    bodies = bodies_of(variants, say, samples)
    assert list(bodies) == said
    assert len(asked) <= max(samples, count if count <= samples else 0)
    assert len({id(body) for body in bodies}) == count


@pytest.mark.parametrize(
    ("variants", "bodies"),
    [
        (_turns(6), [bytes([step]) * 8 for step in range(6)]),
        (_turns(6), [b"".join(b"%d" % n + a for n, a in enumerate(v)) for v in _turns(6)]),
        (_turns(6), [(b"%d" % (n // 3)).join((b"", *v)) for n, v in enumerate(_turns(6))]),
        (_turns(6), [b"," + b",".join(v) + b"." for v in _turns(6)]),
        ([v[n % 2 :] for n, v in enumerate(_turns(6))], [b"%d" % n for n in range(6)]),
        (
            [v[n == 5 :] for n, v in enumerate(_turns(6))],
            [START.join((b"", *v)) for v in _turns(6)],
        ),
    ],
)
def test_other_records_are_queried_in_every_order(
    variants: list[tuple[bytes, ...]], bodies: list[bytes]
) -> None:
    asked: Counter[int] = Counter()

    def say(step: int) -> bytes:
        asked[step] += 1
        return bodies[step]

    assert list(bodies_of(variants, say, 3)) == bodies
    assert asked == dict.fromkeys(range(6), 1)


@pytest.mark.untraced
def test_a_verdict_among_many_nodes_changes_entries_without_queries(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    config = load(path).config
    before = make_snapshot(config, {}, seed=b"seed")
    table = compile_table(before, 1)
    asked: list[tuple[Name, int]] = []

    def counted(snapshot: Snapshot, name: Name, rrtype: int, index: int) -> EncodedReply:
        asked.append((name, rrtype))
        return templates.encoded_reply_for(snapshot, name, rrtype, index)

    monkeypatch.setattr(compiler, "encoded_reply_for", counted)
    down = {t.key: Assessed.DOWN for t in targets_of(config) if t.address == "192.0.2.7"}
    after = make_snapshot(config, down, seed=b"seed", previous=before)
    new = compile_table(after, 2, table)
    assert asked == []
    for host in HOSTS:
        old_node, node = table.names[from_text(host)], new.names[from_text(host)]
        assert node.nodata is old_node.nodata
        assert {key for key in node.entries if node.entries[key] is not old_node.entries[key]} == {
            b"\0\1\0\1"
        }
        for snapshot, compiled in ((before, table), (after, new)):
            for rrtype, number in (("A", 1), ("AAAA", 28)):
                packet = make_query(host, rrtype)
                for turn in range(len(snapshot.answers[from_text(host), number].variants)):
                    reply = PythonExecutor(compiled, turn).execute(packet, UDP4)
                    assert reply == expected(packet, snapshot, UDP4, turn)


def test_an_answer_that_is_not_like_the_one_before_is_the_responders() -> None:
    config = configure()
    snapshot = make_snapshot(config, {}, seed=b"seed")
    table = compile_table(snapshot, 1)
    host = from_text(HOSTS[0])
    entry, has = table.names[host].entries[b"\0\1\0\1"], snapshot.answers[host, 1]
    none = replace(has, variants=())
    other = replace(has, selection=snapshot.answers[from_text(HOSTS[1]), 1].selection)
    odd = replace(entry, bodies=(b"something else",))
    for pair in ((entry, None), (None, has), (entry, none), (odd, has), (entry, other)):
        assert turned_entry(*pair, has) is None
    assert turned_entry(entry, has, none) is None
    assert turned_entry(entry, has, has) == entry
    # The host loses its only address of this type, and then gets it back.
    gone = replace(snapshot, answers={**snapshot.answers, (host, 1): none})
    back = replace(snapshot, answers={**snapshot.answers})
    without = compile_table(gone, 2, table)
    packet = make_query(HOSTS[0], "A")
    assert PythonExecutor(without).execute(packet, UDP4) == expected(packet, gone, UDP4)
    again = compile_table(back, 3, without)
    assert PythonExecutor(again).execute(packet, UDP4) == expected(packet, back, UDP4)


def test_signatures_stand_behind_the_records_of_their_set() -> None:
    variants = ((b"a", b"b"), (b"b", b"c"), (b"b", b"a"))
    asked: list[int] = []

    def sign(variant: tuple[bytes, ...]) -> tuple[bytes, ...]:
        return (b"<%s>" % b"".join(sorted(variant)),)

    def say(step: int) -> bytes:
        asked.append(step)
        return b"".join(variants[step]) + b"sig:" + sign(variants[step])[0]

    bodies = [b"".join(variant) for variant in variants]
    signed = signed_bodies(variants, bodies, say, sign)
    assert signed == (b"absig:<ab>", b"bcsig:<bc>", b"basig:<ab>")
    assert len(asked) == 1


def test_signatures_that_begin_differently_are_queried_one_by_one() -> None:
    def say(step: int) -> bytes:
        return b"%d 1:one 2:two" % step

    signed = signed_bodies(((b"a",), (b"b",)), (b"0", b"1"), say, lambda _: (b"one", b"two"))
    assert signed == (b"0 1:one 2:two", b"1 1:one 2:two")
