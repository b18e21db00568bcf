"""For any nodes, families, health states, drains, tiers and `min_healthy`, mail can arrive.

The tests look at the answers alone, as a sender gets them.
"""

import ipaddress
from dataclasses import dataclass

from hypothesis import strategies as st
from support.worlds.assessments import Assessed
from support.worlds.examples import for_examples
from support.worlds.tables import configure

from rrdns.dns.lookup import lookup
from rrdns.model.hosts import MinHealthy
from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot

HOSTS = ("mx1", "mx2", "mx3", "mx4")
HOST_TTL = 30
# Postfix's smtp_mx_address_limit, over all MX hosts together.
ATTEMPTS = 5
# Health states, weighted towards failures because those are the interesting cases.
STATES = st.sampled_from(
    [Assessed.DOWN] * 5 + [Assessed.UP, Assessed.UP, Assessed.UNKNOWN, Assessed.PENDING]
)


@dataclass
class World:
    config: object
    members: dict
    states: dict
    drained: set

    def snapshot(self, previous=None):
        healths = {target.key: self.states[target.address] for target in targets_of(self.config)}
        overrides = {(node, None): Override(Verdict.DOWN, 1.0) for node in self.drained}
        return make_snapshot(self.config, healths, overrides=overrides, previous=previous)

    def addresses(self, host, version=None, *, drained=None):
        return {
            address
            for node, address in self.members[host]
            if version in (None, ipaddress.ip_address(address).version)
            and drained in (None, node in self.drained)
        }

    def min_healthy(self, host):
        name = from_text(f"{host}.example.com.")
        return next(each.min_healthy for each in self.config.hosts() if each.name == name)

    def healthy(self, host):
        return {
            one for one in self.addresses(host, drained=False) if self.states[one] == Assessed.UP
        }


@st.composite
def layouts(draw):
    nodes, lines, members = {}, ["nodes:"], {}
    for number in range(1, draw(st.integers(1, 12)) + 1):
        both = (f"192.0.2.{number}", f"2001:db8::{number}")
        addresses = draw(st.sampled_from((both, both[:1], both[:1], both[1:])))
        pool, tier, weight = draw(
            st.tuples(st.sampled_from("aab"), *[st.sampled_from((1, 1, 2))] * 2)
        )
        nodes[f"n{number}"] = pool, addresses
        lines.append(
            f"  n{number}: {{primary: {list(addresses)}, pool: {pool}, tier: {tier},"
            f" weight: {draw(st.sampled_from((weight, weight, 0)))}}}"
        )
    lines += ["zones:", "  example.com:", "    nameservers: {ns1: 198.51.100.53}"]
    lines += ["    soa: {minimum: 1h}", "    hosts:"]
    for host in HOSTS:
        pool = draw(st.sampled_from(sorted({pool for pool, _ in nodes.values()})))
        need = draw(st.sampled_from(("1", "1", "2", "3", "50%", "100%")))
        policy = draw(st.sampled_from(("round-robin", "random", "weighted", "proportional")))
        lines.append(
            f"      {host}: {{role: primary, pool: {pool}, min_healthy: {need}, policy: {policy},"
            f" ttl: {HOST_TTL}}}"
        )
        members[host] = [
            (node, address)
            for node, (its, all_) in nodes.items()
            if its == pool
            for address in all_
        ]
    return configure("\n".join(lines)), members, nodes


@st.composite
def worlds(draw, layout=None):
    config, members, nodes = layout or draw(layouts())
    states = {address: draw(STATES) for _, addresses in nodes.values() for address in addresses}
    return World(config, members, states, draw(st.sets(st.sampled_from(sorted(nodes)), max_size=3)))


def answers(snapshot, host, rrtype):
    """Return the address set of each round-robin variant of a host's answer."""
    variants = snapshot.answers[from_text(f"{host}.example.com."), rrtype].variants
    return [{str(ipaddress.ip_address(rdata)) for rdata in variant} for variant in variants]


def returned(snapshot, host):
    return set().union(*answers(snapshot, host, A), *answers(snapshot, host, AAAA))


@for_examples(worlds(), few=8, many=100)
def test_no_answer_makes_mail_bounce(world):
    snapshot = world.snapshot()
    for host in HOSTS:
        assert returned(snapshot, host)
        if world.addresses(host, 4):
            assert answers(snapshot, host, A)
            assert all(answers(snapshot, host, A))
        if not answers(snapshot, host, AAAA):
            empty = lookup(snapshot, from_text(f"{host}.example.com."), AAAA, lambda *_: 0)
            assert empty.authority[0].ttl_seconds == HOST_TTL


@for_examples(worlds(), few=8, many=100)
def test_addresses_that_were_never_checked_do_not_silence_the_other_family(world):
    if not any(map(world.healthy, HOSTS)):
        snapshot = world.snapshot()
        for host in HOSTS:
            assert bool(answers(snapshot, host, AAAA)) >= bool(
                world.addresses(host, 6, drained=False)
            )


@for_examples(worlds(), few=8, many=100)
def test_a_sender_reaches_a_healthy_host_at_the_first_attempt(world):
    snapshot, wasted = world.snapshot(), 0
    # A sender without IPv6 cannot move on to a host that works only over IPv6.
    alternatives = {host for host in HOSTS if world.healthy(host) & world.addresses(host, 4)}
    if len(alternatives) < 2 and world.healthy(HOSTS[0]):
        # No other host is healthy, so `min_healthy` may return all addresses.
        return
    for number, host in enumerate(HOSTS):
        if alternatives <= {host}:
            assert wasted < ATTEMPTS
            return
        failing = {one for one in world.addresses(host) if world.states[one] == Assessed.DOWN}
        failing |= world.addresses(host, drained=True)
        both = [answers(snapshot, host, rrtype) for rrtype in (A, AAAA)]
        wants_several = world.min_healthy(host) != MinHealthy()
        for answer in (*both[0], *both[1]):
            # More than one failing address comes only with one that `min_healthy` makes them join.
            is_spread = wants_several and answer - failing
            assert len(answer & failing) <= (ATTEMPTS - 1 if is_spread else 1)
        if not world.healthy(host):
            wasted += sum(any(answer <= failing for answer in family) for family in both)
            assert wasted <= number + 1


@for_examples(worlds(), few=8, many=100)
def test_a_drained_address_is_returned_only_as_the_last_one(world):
    snapshot = world.snapshot()
    for host in HOSTS:
        allowed = set()
        if not world.addresses(host, 4, drained=False):
            allowed = world.addresses(host, 4)
        if not world.addresses(host, 4) and not world.addresses(host, drained=False):
            allowed = world.addresses(host)
        assert returned(snapshot, host) & world.addresses(host, drained=True) <= allowed


@for_examples(
    layouts().flatmap(lambda layout: st.tuples(worlds(layout), worlds(layout))), few=8, many=100
)
def test_the_answers_do_not_depend_on_the_state_before(pair):
    before, after = pair
    assert after.snapshot(before.snapshot()).answers == after.snapshot().answers
