"""For random zones and queries, every answer from a signed zone passes DNSSEC validation."""

import random
from collections.abc import Mapping
from dataclasses import replace
from functools import partial

import dns.name
import dns.rrset
import pytest
from support.stages.executors import BUILT
from support.wire.validating import Trust, check_reply, question
from support.worlds.signing import NOW, signed
from support.worlds.snapshots import contents, host, snapshot

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.responder import respond
from rrdns.model.names import Name, from_text, suffix_offsets, to_text
from rrdns.model.rrtypes import DNSKEY, REFUSED, type_number
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import Contents, RRset
from rrdns.table.compiler import compile_table
from rrdns.zonefile.rdata import rdata_text

pytestmark = pytest.mark.slow

TCP = 2
LABELS = ("a", "b", "c", "B-", "*", "mx")
APEXES = ("a.", "b.a.", "c.b.a.", "test.", "b.test.", "a.b.test.", ".")
TYPES = (
    "A", "A", "AAAA", "MX", "NS", "TXT", "DS", "CNAME", "SOA", "ANY", "RRSIG", "NSEC", "DNSKEY",
    "CDS", "CDNSKEY", "DNAME", "TYPE65280",
)  # fmt: skip
# The record types that DNSSEC signing adds to a zone.
ADDED = ("DS", "RRSIG", "NSEC", "DNSKEY", "CDS", "CDNSKEY")
DIGEST = "00" * 32
WORLDS, QUESTIONS = 20, 50


def _name(dice: random.Random) -> str:
    labels = dice.choices(LABELS, k=dice.randint(0, 3))
    return ".".join((*labels, dice.choice(APEXES))).replace("..", ".")


def _records(dice: random.Random, apex: str) -> str:
    """Return a random zone file whose names overlap in unusual but permitted ways."""
    lines: list[str] = []
    taken: set[str] = set()
    for _ in range(dice.randint(0, 7)):
        owner = ".".join(dice.choices(LABELS[:-1], k=dice.randint(1, 3)))
        below = any(owner.lower().endswith("." + other) for other in taken)
        if owner.lower() in taken or below:
            continue
        # Generate no NS at a wildcard: it delegates nothing (RFC 4592, section 4.2), and the
        # configuration check warns about it.
        kinds = ("A", "MX", "CNAME", "TXT", "NS", "NS", "DS", "DNAME")
        kind = dice.choice(kinds[:4] if owner.startswith("*") else kinds)
        target = _name(dice)
        lines += {
            "A": [f"{owner} A 192.0.2.1", f"{owner} A 192.0.2.2", f"{owner} TXT x"],
            "MX": [f"{owner} MX 10 {target.upper()}"],
            "CNAME": [f"{owner} CNAME {target}"],
            "NS": [f"{owner} NS ns.{owner}", f"ns.{owner} A 192.0.2.3", f"{owner} NS a"],
            "DS": [f"{owner} NS {target}", f"{owner} DS 1 13 2 {DIGEST}"],
            "DNAME": [f"{owner} DNAME {target}"],
            "TXT": [f"{owner} TYPE65280 \\# 1 00"],
        }[kind]
        if kind in ("CNAME", "NS", "DS", "DNAME"):
            taken.add(owner.lower())
    return "\n".join(lines)


def _contents(dice: random.Random, apex: str) -> Contents:
    hosts = {}
    if dice.random() < 0.7:
        addresses = dice.choice((["192.0.2.7"], ["192.0.2.7", "2001:db8::7"], ["2001:db8::7"]))
        prefix = dice.choice(("", "mx", "mx.mx"))
        hosts[prefix] = host(f"{prefix}.{apex}".replace("..", ".").lstrip(".") or ".", *addresses)
    return contents(_records(dice, apex), apex, hosts)


def _world(dice: random.Random) -> Snapshot:
    taken = dice.sample(APEXES, k=dice.randint(1, 5))
    cut = dice.randint(0, len(taken))
    profiles = {name: contents(_records(dice, "any."), "any.") for name in ("one", "two")}
    world = snapshot(
        {apex: _contents(dice, apex) for apex in taken[:cut]},
        profiles,
        {apex: dice.choice(("one", "two")) for apex in taken[cut:] if apex != "."},
    )
    world = replace(world, apex_ancestors=_between({*world.zones, *world.domains}))
    holders: list[Name | str] = [*world.zones]
    holders += world.profiles
    return signed(world, dice.sample(holders, k=dice.randint(0, 1)))


def _between(apexes: set[Name]) -> frozenset[Name]:
    """Return the names between an apex and the next one above it."""
    ancestors: set[Name] = set()
    for apex in apexes:
        above = [apex[offset:] for offset in suffix_offsets(apex)][1:]
        end = next((index for index, name in enumerate(above) if name in apexes), 0)
        ancestors.update(above[:end])
    return frozenset(ancestors)


def _trust(world: Snapshot) -> Trust:
    keys: dict[dns.name.Name, dns.rrset.RRset | None] = {}
    for apex in (*world.zones, *world.domains):
        signed = world.signed.get(apex if apex in world.zones else world.domains[apex].name)
        keys[dns.name.from_text(to_text(apex))] = (
            None if signed is None else _keys(apex, signed.signer.keys(apex))
        )
    return Trust(keys, NOW)


def _keys(apex: Name, rrsets: Mapping[int, RRset]) -> dns.rrset.RRset:
    texts = [rdata_text(DNSKEY, rdata) for rdata in rrsets[DNSKEY].rdatas]
    return dns.rrset.from_text(to_text(apex), 60, "IN", "DNSKEY", *texts)


def _set(reply: bytes | None) -> tuple[int, list[int]] | None:
    """Return a reply's size and sorted bytes, to compare replies regardless of address order."""
    return None if reply is None else (len(reply), sorted(reply))


def _still(turn: int, _host: Name, _rrtype: int) -> int:
    return turn


@pytest.mark.parametrize("seed", range(WORLDS))
def test_every_answer_of_a_signed_zone_validates(seed: int) -> None:
    dice = random.Random(seed)
    world = _world(dice)
    trust = _trust(world)
    table = compile_table(world, 1)
    executors = [make(table) for make in BUILT]
    never_signed = replace(world, signed={})
    for _ in range(QUESTIONS):
        name, rrtype, turn = _name(dice), dice.choice(TYPES), dice.randint(0, 3)
        asked = question(from_text(name.lower()), type_number(rrtype))
        reply = respond(asked, world, QueryContext(Transport.TCP), rotation=partial(_still, turn))
        unsigned = asked[:-4] + bytes(4)
        for packet in (asked, unsigned):
            expected = respond(
                packet, world, QueryContext(Transport.TCP), rotation=partial(_still, 0)
            )
            for executor in executors:
                assert _set(executor.execute(packet, TCP)) in (None, _set(expected)), name
        if rrtype not in ADDED:
            # A query without the DO bit gets the same answer as from an unsigned zone.
            plain = respond(
                unsigned, never_signed, QueryContext(Transport.TCP), rotation=partial(_still, 0)
            )
            assert plain == expected, name
        assert reply is not None
        if reply[3] & 15 != REFUSED:
            try:
                check_reply(reply, trust)
            except Exception as error:
                raise AssertionError(f"{name} {rrtype}: {error!r}") from error
