"""Tests which differences between the answers of two name servers are reported."""

import random
import struct
import time
from dataclasses import replace
from pathlib import Path

import pytest
from support.servers.answering import answering
from support.worlds.configurations import load_text

from rrdns.dns.client.replies import ParsedReply, Record
from rrdns.features.peers.comparison import (
    NO_ANSWER,
    AnswerSet,
    Aspect,
    Item,
    Question,
    address_items,
    answer_set,
    in_words,
    is_refusal,
    local_answer,
    peer_answers,
    questions,
)
from rrdns.features.peers.model import DifferenceKind
from rrdns.model.names import to_text
from rrdns.model.rrtypes import AAAA, DNSKEY, MX, NOERROR, NS, RRSIG, SOA, A
from rrdns.model.snapshot import Snapshot
from rrdns.selection.snapshot import make_snapshot

NODES = "{" + ", ".join(f"filter{n}: {{primary: 192.0.2.{n}}}" for n in range(1, 13)) + "}"
REFUSAL = AnswerSet({Item(Aspect.ERROR, "REFUSED")})
SEEDS = random.Random(1)
TEXT = f"""\
nodes: {NODES}
health: {{check: none}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary, max_answers: 4}}}}
profiles: {{default: {{nameservers: [ns1.example.com.], mx: 10 mx1.example.com.}}}}
domains: [{{names: [a.test]}}]
"""


def snapshot(directory: Path, text: str = TEXT) -> Snapshot:
    return make_snapshot(load_text(directory, text), {}, seed=SEEDS.randbytes(16))


def named(asked: list[Question], kind: DifferenceKind) -> list[Question]:
    return [each for each in asked if each.kind is kind]


async def test_servers_with_the_same_configuration_say_the_same(tmp_path: Path) -> None:
    here = snapshot(tmp_path)
    asked = list(questions(here, (0.1, 0.9)))
    assert {each.kind for each in asked} == set(DifferenceKind)
    assert {each.rrtype for each in named(asked, DifferenceKind.HOST)} == {A, AAAA}
    assert {each.rrtype for each in named(asked, DifferenceKind.DOMAIN)} == {MX, NS}
    async with answering(snapshot(tmp_path, TEXT.replace("12:", "12: "))) as other:
        there = await peer_answers(other.endpoint, asked, here)
    assert all(local_answer(here, each) == there[each] for each in asked)


async def test_records_missing_on_a_peer_are_described(tmp_path: Path) -> None:
    here = snapshot(tmp_path)
    text = TEXT.replace("filter12: {primary: 192.0.2.12}", "").replace("[a.test]", "[b.test]")
    asked = dict.fromkeys(questions(here, (0.5,)), 1)
    host, domain = (
        Question(DifferenceKind.HOST, b"\3mx1\7example\3com\0", A),
        named(list(asked), DifferenceKind.DOMAIN),
    )
    async with answering(snapshot(tmp_path, text)) as other:
        there = await peer_answers(other.endpoint, asked, here)
        assert local_answer(here, host) - there[host] == address_items(["192.0.2.12"])
        assert in_words(local_answer(here, domain[0]), there[domain[0]]) == (
            "10 mx1.example.com.",
            "REFUSED",
        )
        assert there[domain[0]] == REFUSAL
        other.snapshot = replace(here, zones={})
        zone = Question(DifferenceKind.ZONE, b"\7example\3com\0", SOA)
        assert (await peer_answers(other.endpoint, [zone], here))[zone] == REFUSAL
        assert in_words(local_answer(here, zone), REFUSAL) == ("the zone", "REFUSED")


@pytest.mark.parametrize(
    ("before", "after", "name", "wanted"),
    [
        ("role: primary", "ttl: 77, role: primary", "mx1", ("TTL 60", "TTL 77")),
        # The SOA's EXPIRE is ignored: it matters only to secondaries.
        (
            "    records",
            "    soa: {refresh: 77, expire: 5d}\n    records",
            "",
            ("SOA", "77 900 60"),
        ),
        ("[192.0.2.80]", "[192.0.2.81]", "www", ("A 192.0.2.80", "A 192.0.2.81")),
        ("www:", "web:", "www", ("A 192.0.2.80", "NXDOMAIN")),
        ('"v=spf1 -all"', "'v=spf1 ~all'", "a.test", ('TXT "v=spf1 -all"', 'TXT "v=spf1 ~all"')),
        ("[ns1.example.com.]", "[ns2.example.com.]", "a.test", ("NS ns1", "NS ns2")),
    ],
)
async def test_whatever_a_forgotten_reload_leaves_is_reported(
    tmp_path: Path, before: str, after: str, name: str, wanted: tuple[str, str]
) -> None:
    text = TEXT.replace("primary, max_answers: 4}}", "primary}}").replace(
        "\nprofiles:", "\n    records: {www: {type: A, values: [192.0.2.80]}}\nprofiles:"
    )
    text = text.replace(
        "{nameservers: [", '{records: {"@": {type: TXT, values: ["v=spf1 -all"]}}, nameservers: ['
    )
    assert before in text
    here = snapshot(tmp_path, text)
    asked = list(questions(here, (0.5,)))
    async with answering(snapshot(tmp_path, text.replace(before, after))) as other:
        there = await peer_answers(other.endpoint, asked, here)
    differences = {
        to_text(each.name): in_words(local_answer(here, each), there[each])
        for each in asked
        if local_answer(here, each) != there[each]
    }
    full = name if "." in name else f"{name}.example.com".removeprefix(".")
    for words, expected in zip(differences[f"{full}."], wanted, strict=True):
        assert expected in words
    assert len(differences) == 1


def test_the_letter_case_of_names_makes_no_difference() -> None:
    srv = 33
    question = Question(DifferenceKind.ZONE, b"\1s\0", srv)
    texts = [
        answer_set(ParsedReply(NOERROR, [Record(b"\1s\0", srv, 60, bytes(6) + name)], []), question)
        for name in (b"\1A\0", b"\1a\0")
    ]
    assert texts[0] == texts[1] == {Item(Aspect.OTHER, "SRV 0 0 0 a."), Item(Aspect.TTL, "TTL 60")}


def test_an_error_or_a_missing_zone_is_a_refusal() -> None:
    zone, host = (
        Question(DifferenceKind.ZONE, b"\1s\0", SOA),
        Question(DifferenceKind.HOST, b"\1s\0", A),
    )
    assert is_refusal(REFUSAL)
    assert is_refusal(answer_set(ParsedReply(NOERROR, [], []), zone))
    assert not is_refusal(answer_set(ParsedReply(NOERROR, [], []), host))
    assert not is_refusal(address_items(["192.0.2.1"]))
    assert not is_refusal(NO_ANSWER)


def test_signatures_that_do_not_hold_now_are_reported() -> None:
    # The other server's clock is a year ahead, or a secondary has had no new version for weeks.
    day, now = 86400, int(time.time())
    question = Question(DifferenceKind.KEY, b"\1s\0", DNSKEY)
    key = Record(b"\1s\0", DNSKEY, 60, b"\1\1\3\r" + bytes(64))

    def answer(since: int, until: int) -> AnswerSet:
        times = struct.pack("!2I", until, since)
        signature = Record(b"\1s\0", RRSIG, 60, bytes(8) + times + bytes(70))
        return answer_set(ParsedReply(NOERROR, [key, signature], []), question)

    valid = answer(now - day, now + day)
    assert len(valid) == 2
    for since, until in ((now + 365 * day, now + 379 * day), (now - 20 * day, now - 6 * day)):
        here, there = in_words(valid, answer(since, until))
        assert "signatures from" in there
        assert "signatures" not in here


async def test_very_many_records_are_sampled(tmp_path: Path) -> None:
    many = ", ".join(f"r{n}: {{type: A, values: [192.0.2.80]}}" for n in range(99))
    text = TEXT.replace("\nprofiles:", f"\n    records: {{{many}}}\nprofiles:")
    asked = named(list(questions(snapshot(tmp_path, text), (0.1, 0.9))), DifferenceKind.ZONE)
    assert len(asked) == 3


async def test_one_that_says_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("rrdns.dns.client.direct._TIMEOUT_SECONDS", 0.01)
    question = Question(DifferenceKind.DOMAIN, b"\1a\4test\0", MX)
    async with answering(snapshot(tmp_path)) as other:
        where = other.endpoint
    assert (await peer_answers(where, [question], other.snapshot))[question] == NO_ANSWER


async def test_a_host_that_is_gone_on_both_servers_is_no_difference(tmp_path: Path) -> None:
    before, now = snapshot(tmp_path), snapshot(tmp_path, TEXT.replace("mx1", "mx9"))
    gone = next(each for each in questions(before, ()) if each.kind is DifferenceKind.HOST)
    async with answering(now) as other:
        there = await peer_answers(other.endpoint, [gone], now)
    assert there[gone] == local_answer(now, gone) == {Item(Aspect.ERROR, "NXDOMAIN")}


def test_the_mx_records_of_a_profiles_subdomain_are_compared(tmp_path: Path) -> None:
    records = "records: {lists: {type: MX, value: 10 mx1.example.com.}}, "
    ours = snapshot(tmp_path, TEXT.replace("mx: 10", f"{records}mx: 10"))
    asked = [to_text(each.name) for each in questions(ours, [0.5]) if each.rrtype == MX]
    assert asked == ["a.test.", "lists.a.test."]


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", []),
        ("ns.one.test.", "ns.two.test.", [("sub.example.com.", NS)]),
        ("192.0.2.99", "192.0.2.98", [("ns.sub.example.com.", A)]),
    ],
)
async def test_a_delegation_and_its_glue_are_compared(tmp_path, old, new, expected):
    records = """\
    records:
      sub: {type: NS, values: [ns.one.test., ns.sub.example.com.]}
      ns.sub: {type: A, value: 192.0.2.99}
"""
    text = TEXT.replace("profiles:", f"{records}profiles:")
    here = snapshot(tmp_path, text)
    async with answering(snapshot(tmp_path, text.replace(old, new))) as other:
        there = await peer_answers(other.endpoint, list(questions(here, ())), here)
    differing = [each for each in there if there[each] != local_answer(here, each)]
    assert [(to_text(each.name), each.rrtype) for each in differing] == expected
