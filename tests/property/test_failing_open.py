"""Failing open is never worse than static round robin, for any nodes, failures and settings.

The tests look at the answers alone, and know of each fault only what it does to a sender.
"""

import ipaddress
import math
import random
from collections import Counter
from dataclasses import dataclass, replace

import pytest
from support.worlds.hosts import failing
from support.worlds.tables import configure

from rrdns.model.assessment import Assessment, Failure
from rrdns.model.hosts import Host, Member, MinHealthy, Policy
from rrdns.model.names import from_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.targets import Override, ProbeSettings, Target, Verdict
from rrdns.selection.snapshot import make_snapshot

APEX, MX1, MX2 = (from_text(f"{name}example.com.") for name in ("", "mx1.", "mx2."))
BASE = configure("""
nodes: {n: {primary: 192.0.2.1}}
zones: {example.com: {nameservers: {ns1: 198.51.100.53}, hosts: {mx1: {role: primary}}}}
""")
OTHER = Member("other", "primary", Target("198.51.100.1", ProbeSettings()))
# Postfix's smtp_mx_address_limit.
ATTEMPTS = 5
HARMLESS = {
    "defers": failing(Failure.DEFERS),
    "greets late": failing(Failure.STALLS),
    "refuses connections": failing(Failure.UNREACHABLE),
    "rejected, and now refuses connections": failing(Failure.REJECTS, Failure.UNREACHABLE),
}
HARMFUL = {
    "rejects": failing(Failure.REJECTS),
    "keeps": failing(Failure.KEEPS),
    "does not filter": failing(Failure.UNFILTERED),
    "rejects and keeps": failing(Failure.REJECTS, Failure.KEEPS),
}
FAILED = HARMLESS | HARMFUL | {"plugin": failing(Failure.COMMAND), "voted down": failing()}
STATES = FAILED | {"healthy": Assessment(Verdict.UP), "pending": Assessment(is_pending=True)}
REFUSING = [state for state in STATES if "refuses" in state]


@dataclass
class World:
    """The host mx1, with the states of its members, beside a host mx2 that works or is dead."""

    host: Host
    states: dict
    drained: set
    other_works: bool

    def snapshot(self, previous=None):
        if previous is None:
            zone = BASE.zones[APEX]
            hosts = {b"\3mx1": self.host, b"\3mx2": Host(MX2, (OTHER,), rank=1)}
            zones = {APEX: replace(zone, contents=replace(zone.contents, hosts=hosts))}
        config = replace(BASE, zones=zones if previous is None else previous.zones)
        assessments = {member.target.key: STATES[state] for member, state in self.states.items()}
        assessments[OTHER.target.key] = STATES["healthy" if self.other_works else REFUSING[0]]
        overrides = {(member.node, None): Override(Verdict.DOWN, 1.0) for member in self.drained}
        return make_snapshot(config, assessments, overrides=overrides, previous=previous)

    def answers(self):
        """Return the members in each answer for mx1, and those in its zone transfer."""
        members = {member.target.packed: member for member in self.host.members}
        is_ipv6 = ipaddress.ip_address(self.host.members[0].target.address).version == 6
        answer = self.snapshot().answers[MX1, AAAA if is_ipv6 else A]
        answers = [set(map(members.__getitem__, variant)) for variant in answer.variants]
        return answers, set(answer.selection.for_secondaries)

    def returned(self):
        answers, transferred = self.answers()
        return transferred.union(*answers)

    def having(self, *states):
        """Return the members in these states that are not drained."""
        return {member for member, state in self.states.items() if state in states} - self.drained

    @property
    def wanted(self):
        """The number that `min_healthy` asks for, at least and at most.

        The two differ because a node with the weight 0 need not count.
        """
        need, members = self.host.min_healthy, self.host.members
        weighted = [one for one in members if one.weight or self.host.policy != "proportional"]
        return [
            max(1, min(count, math.ceil(count * need.value / 100) if need.percent else need.value))
            for count in (len(weighted), len(members))
        ]


def draw_host(dice):
    form = dice.choice(("192.0.2.{}", "192.0.2.{}", "2001:db8::{}"))
    weights, tiers = dice.choice(((1,), (0, 1, 1, 8))), dice.choice(((1,), (1, 1, 2)))
    members = tuple(
        Member(f"n{n}", "primary", Target(form.format(n), ProbeSettings()),
               dice.choice(weights), dice.choice(tiers))
        for n in range(1, 1 + dice.choice((2, 3, 3, 4, 6, 12)))
    )  # fmt: skip
    needs = [*map(MinHealthy, (1, 1, 1, 2, 3)), MinHealthy(50, True), MinHealthy(100, True)]
    return Host(
        MX1, members, policy=dice.choice(list(Policy)), max_answers=dice.choice((1, 2, 4, 8, 8)),
        min_healthy=dice.choice(needs),
    )  # fmt: skip


def draw_world(dice, host):
    # Nodes tend to fail alike, so each world has only a few kinds of failure.
    kinds = dice.sample(list(FAILED), dice.randint(1, 3))
    kinds += dice.choice(([], [], ["healthy"], ["healthy", "pending"]))
    states = {member: dice.choice(kinds) for member in host.members}
    drained = set(dice.sample(host.members, dice.choice((0, 0, 0, 1))))
    return World(host, states, drained, dice.random() < 0.5)


@pytest.fixture(scope="module", params=[400, pytest.param(10_000, marks=pytest.mark.slow)])
def worlds(request):
    dice = random.Random(request.param)
    return [draw_world(dice, draw_host(dice)) for _ in range(request.param)]


def those(worlds, condition):
    matching = list(filter(condition, worlds))
    assert len(matching) >= 5
    return matching


def nothing_passes(world):
    return not world.other_works and not world.having("healthy", "pending")


def test_no_harm_is_done_while_another_host_works_unless_min_healthy_asks_for_it(worlds):
    for world in those(worlds, lambda world: world.other_works and world.having(*HARMFUL)):
        harmless = world.having("healthy", *HARMLESS)
        if 2 * len(world.having("rejects")) > len(world.host.members):
            # The name server may be on a block list, so a dead node must not displace the others.
            harmless -= world.having(*REFUSING)
        if harmless:
            harmful = world.returned() & world.having(*HARMFUL)
            assert len(harmful) <= max(0, world.wanted[1] - len(harmless)), world


def test_senders_reach_the_other_host(worlds):
    for world in those(worlds, lambda w: w.other_works and not w.having("healthy", "pending")):
        answers, transferred = world.answers()
        assert {len(answer) for answer in (*answers, transferred)} == {1}, world


def test_nodes_that_fail_only_in_the_way_that_all_do_stay(worlds):
    """A node that has broken since may show only its new failure, so "all" is half or more."""
    for world in those(worlds, nothing_passes):
        reachable = world.having(*STATES) - world.having(*REFUSING) or world.having(*STATES)
        shown = Counter(kind for one in reachable for kind in STATES[world.states[one]].failures)
        common = [{kind} for kind, count in shown.items() if 2 * count >= len(reachable)]
        for failures in common:
            alike = {one for one in reachable if STATES[world.states[one]].failures == failures}
            in_use = {member for member in alike if member.weight and member.tier == 1}
            assert in_use <= world.returned(), world
            assert bool(alike & world.returned()) == bool(alike), world


def most_greet_late(world):
    return 2 * len(world.having("greets late")) >= len(world.having(*STATES)) > 0


def test_a_node_that_refuses_connections_is_returned_beside_ones_that_defer(worlds):
    for world in those(worlds, lambda world: nothing_passes(world) and world.having("defers")):
        if world.having(*REFUSING) and not most_greet_late(world) and world.host.max_answers > 1:
            assert world.returned() & world.having(*REFUSING), world
            assert all(answer - world.having(*REFUSING) for answer in world.answers()[0]), world


def test_a_node_that_refuses_connections_is_not_returned_beside_late_ones(worlds):
    for world in those(worlds, lambda world: nothing_passes(world) and most_greet_late(world)):
        assert world.returned() & world.having("greets late"), world
        assert not world.returned() & world.having(*REFUSING), world


def test_a_host_below_min_healthy_spreads_the_mail(worlds):
    for world in those(worlds, lambda world: len(world.having("healthy")) < world.wanted[0]):
        if world.host.max_answers == 1 and world.having("healthy", "pending"):
            continue  # The only address of each answer must be a healthy one.
        if nothing_passes(world) and most_greet_late(world) and world.having(*REFUSING):
            continue  # The test above applies.
        spread = set().union(*world.answers()[0])
        fit = world.having(*STATES) - world.having("keeps", "does not filter", "rejects and keeps")
        assert len(spread) >= min(world.wanted[0], len(fit)), world


def test_harmless_addresses_come_first_and_pending_ones_before_failed_ones(worlds):
    for world in those(worlds, lambda world: world.having("healthy")):
        returned = world.returned()
        assert not returned & world.drained, world
        if returned & world.having(*FAILED):
            assert world.having("healthy", "pending") <= returned, world
        if returned & world.having(*HARMFUL):
            assert world.having(*HARMLESS) <= returned, world


def test_every_answer_has_a_healthy_address_within_a_senders_attempts(worlds):
    for world in those(worlds, lambda world: world.having("healthy")):
        answers, transferred = world.answers()
        assert transferred & world.having("healthy"), world
        for answer in answers:
            assert answer & world.having("healthy"), world
            assert len(answer - world.having("healthy")) < ATTEMPTS, world
            assert len(answer) <= world.host.max_answers, world


def test_the_answers_do_not_depend_on_the_state_before(worlds):
    dice = random.Random(0)
    for before in worlds[::4]:
        member, drawn = dice.choice(before.host.members), draw_world(dice, before.host)
        states = {**before.states, member: drawn.states[member]}
        for after in (
            replace(before, states=states),
            replace(before, other_works=drawn.other_works),
        ):
            assert after.snapshot(before.snapshot()).answers == after.snapshot().answers, after
