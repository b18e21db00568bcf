import random
from dataclasses import replace

import pytest
from support.worlds.assessments import Assessed
from support.worlds.tables import CONFIGURATION, configure

from rrdns.model.assessment import Assessment
from rrdns.model.hosts import Host, Member
from rrdns.model.index import targets_of
from rrdns.model.names import Name, from_text, to_text
from rrdns.model.rrtypes import AAAA, A
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.targets import Override, ProbeSettings, Target, TargetKey, Verdict
from rrdns.selection.select import Overrides, select
from rrdns.selection.snapshot import make_snapshot

MX1 = from_text("mx1.example.com.")


def test_has_both_types_of_every_host() -> None:
    config = configure()
    snapshot = make_snapshot(config, {})
    assert set(snapshot.answers) == {
        (host.name, rrtype) for host in config.hosts() for rrtype in (A, AAAA)
    }
    assert snapshot.zones is config.zones
    assert snapshot.domains is config.domains
    assert snapshot.udp_payload == config.limits.udp_payload


def test_hosts_over_the_same_nodes_start_from_different_ones() -> None:
    answers = make_snapshot(configure(), {}).answers
    leads = [
        answers[from_text(name), A].variants[0][0][-1]
        for name in ("mx1.example.com.", "mx2.example.com.", "mx3.example.com.")
    ]
    assert leads == [11, 22, 31]


def test_down_addresses_are_left_out() -> None:
    config = configure()
    down = next(target.key for target in targets_of(config) if target.address == "192.0.2.11")
    variants = make_snapshot(config, {down: Assessed.DOWN}).answers[MX1, A].variants
    assert {address[-1] for address in variants[0]} == {21, 31}


def test_an_address_of_two_members_is_answered_once() -> None:
    target = Target("192.0.2.11", ProbeSettings())
    members = tuple(Member(node, "primary", target) for node in ("server1", "server2"))
    config = configure()
    zone = config.zones[from_text("example.com.")]
    hosts = {b"\x03mx1": Host(MX1, members)}
    zones = {zone.apex: replace(zone, contents=replace(zone.contents, hosts=hosts))}
    answers = make_snapshot(replace(config, zones=zones), {}).answers
    assert answers[MX1, A].variants == ((bytes([192, 0, 2, 11]),),)
    assert answers[MX1, AAAA].variants == ()


POLICIES = """\
server: {listen: ["127.0.0.1:5399"], http: null, control: control.sock, state_directory: null}
nodes:
  server1: {primary: 192.0.2.11, weight: 2}
  server2: {primary: 192.0.2.21}
  server3: {primary: 192.0.2.31, weight: 0}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts:
      mx1: {role: primary, policy: weighted}
      mx2: {role: primary, policy: random}
      mx3: {role: primary, policy: random}
      mx4: {addresses: [203.0.113.10], fallback: mx1, ttl: 30, policy: weighted}
"""
MX2, MX3, MX4 = (from_text(f"mx{number}.example.com.") for number in (2, 3, 4))


def leads(snapshot: Snapshot, host: Name) -> list[int]:
    return [variant[0][-1] for variant in snapshot.answers[host, A].variants]


def down(config: Config, *addresses: str) -> dict[TargetKey, Assessment]:
    return {each.key: Assessed.DOWN for each in targets_of(config) if each.address in addresses}


def test_each_host_has_its_policy() -> None:
    snapshot = make_snapshot(configure(POLICIES), {})
    assert leads(snapshot, MX1) == [11, 21, 11]
    assert len(leads(snapshot, MX2)) == 63
    assert sorted(set(leads(snapshot, MX2))) == [11, 21, 31]


def test_random_orders_depend_on_the_seed_and_the_host() -> None:
    config = configure(POLICIES)
    one, two = (make_snapshot(config, {}, seed=seed) for seed in (b"one", b"two"))
    assert leads(one, MX2) != leads(one, MX3)
    assert leads(one, MX2) != leads(two, MX2)
    assert leads(one, MX2) == leads(make_snapshot(config, {}, seed=b"one"), MX2)


def test_stand_ins_are_answered_by_the_hosts_own_policy_and_their_weights() -> None:
    config = configure(POLICIES)
    snapshot = make_snapshot(config, down(config, "203.0.113.10"))
    assert leads(snapshot, MX4) == [11, 21, 11]
    assert snapshot.answers[MX4, A].selection.host.ttl_seconds == 30


def test_an_override_counts() -> None:
    config = configure(POLICIES)
    overrides: Overrides = {("server1", None): Override(Verdict.DOWN, 0.0)}
    assert leads(make_snapshot(config, {}, overrides=overrides), MX1) == [21]


def test_orders_are_taken_over_where_the_selection_stays() -> None:
    config = configure(POLICIES)
    first = make_snapshot(config, {}, seed=b"seed")
    second = make_snapshot(config, down(config, "203.0.113.10"), seed=b"seed", previous=first)
    for host in (MX1, MX2, MX3):
        assert second.answers[host, A].variants is first.answers[host, A].variants
        assert second.answers[host, A].marks is first.answers[host, A].marks
    assert leads(second, MX4) == [11, 21, 11]
    third = make_snapshot(config, down(config, "192.0.2.21"), seed=b"seed", previous=second)
    fresh = make_snapshot(config, down(config, "192.0.2.21"), seed=b"seed")
    assert third == fresh
    # The health states in the selection are updated even if the address orders are reused.
    same = {each.key: Assessed.UP for each in targets_of(config)}
    taken = make_snapshot(config, same, seed=b"seed", previous=first).answers[MX1, A]
    assert taken.selection.choices[0].assessment == Assessed.UP


SHARED = """\
server: {listen: ["127.0.0.1:5399"], http: null, control: control.sock, state_directory: null}
nodes:
  server1: {primary: 192.0.2.11, tier: 2}
  server2: {primary: 192.0.2.21}
  server3: {primary: 192.0.2.31}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts:
      mx1: {role: primary, min_healthy: 2, fallback: mx2}
      mx2: {role: primary, tiers: 1}
"""


def test_the_same_address_of_a_fallback_has_its_place_in_that_ones_sequence() -> None:
    config = configure(SHARED)
    keys = {each.address: each.key for each in targets_of(config)}
    others = (keys["192.0.2.11"], keys["192.0.2.31"])
    own = make_snapshot(config, dict.fromkeys(keys.values(), Assessed.UP))
    by_fallback = make_snapshot(config, dict.fromkeys(others, Assessed.DOWN), previous=own)
    assert (leads(own, MX1), leads(by_fallback, MX1)) == ([21, 31], [21])
    assert by_fallback.answers[MX1, A].selection.by_fallback
    assert (own.answers[MX1, A].marks, by_fallback.answers[MX1, A].marks) == ((1, 2), (0,))


def test_orders_of_another_configuration_are_not_taken_over() -> None:
    before = make_snapshot(configure(POLICIES), {})
    changed = POLICIES.replace("mx1: {role: primary, policy: weighted}", "mx1: {role: primary}")
    assert leads(make_snapshot(configure(changed), {}, previous=before), MX1) == [11, 21, 31]


@pytest.mark.untraced
def test_only_hosts_with_a_changed_target_are_reselected() -> None:
    config = configure(POLICIES)
    chance = random.Random(5)
    healths = dict.fromkeys((each.key for each in targets_of(config)), Assessed.UP)
    overrides: Overrides = {}
    snapshot = make_snapshot(config, healths, seed=b"seed")
    spared = 0
    for turn in range(120):
        healths = {**healths, chance.choice(list(healths)): chance.choice(Assessed.ALL)}
        if turn % 10 == 9:
            overrides = {} if overrides else {("server2", None): Override(Verdict.DOWN, 0.0)}
        before = snapshot
        snapshot = make_snapshot(config, healths, None, overrides, seed=b"seed", previous=before)
        assert snapshot == make_snapshot(config, healths, None, overrides, seed=b"seed")
        spared += sum(snapshot.answers[key] is answer for key, answer in before.answers.items())
    # The load balancer's host has its own target, so many changes leave the other hosts' answers
    # untouched.
    assert spared > 120
    # If the set or order of targets differs from the previous snapshot's, the result must still
    # equal a fresh one.
    fewer = dict(list(healths.items())[1:])
    turned = dict(reversed(healths.items()))
    for other in (fewer, turned):
        incremental = make_snapshot(config, other, None, overrides, seed=b"seed", previous=snapshot)
        assert incremental == make_snapshot(config, other, None, overrides, seed=b"seed")


def test_an_override_reselects_only_the_hosts_of_its_node() -> None:
    extra_host = "hosts:\n      mx5: {role: secondary}"
    nodes = "nodes:\n  server4: {secondary: 192.0.2.41}\n  server5: {secondary: 192.0.2.51}"
    config = configure(POLICIES.replace("hosts:", extra_host).replace("nodes:", nodes))
    first = make_snapshot(config, {}, seed=b"seed")
    overrides: Overrides = {("server4", None): Override(Verdict.DOWN, 0.0)}
    second = make_snapshot(config, {}, None, overrides, seed=b"seed", previous=first)
    assert leads(second, from_text("mx5.example.com.")) == [51]
    assert all(second.answers[host, A] is first.answers[host, A] for host in (MX1, MX2, MX3, MX4))


def test_a_changed_zone_reselects_only_its_own_hosts() -> None:
    other = """\
  example.net:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx: {role: primary, fallback: mx1.example.com.}, own: {role: primary}}
"""
    config = configure(POLICIES + other)
    first = make_snapshot(config, {}, seed=b"seed")
    apex = from_text("example.com.")
    zone = config.zones[apex]
    hosts = {prefix: replace(host, ttl_seconds=7) for prefix, host in zone.contents.hosts.items()}
    changed = replace(zone, contents=replace(zone.contents, hosts=hosts))
    config = replace(config, zones={**config.zones, apex: changed})
    second = make_snapshot(config, {}, seed=b"seed", previous=first)
    assert second == make_snapshot(config, {}, seed=b"seed")
    same = [key for key in first.answers if first.answers[key] is second.answers[key]]
    assert {to_text(name) for name, rrtype in same if rrtype == A} == {"own.example.net."}
    fewer = replace(config, zones={apex: changed})
    third = make_snapshot(fewer, {}, seed=b"seed", previous=second)
    assert third == make_snapshot(fewer, {}, seed=b"seed")
    assert list(make_snapshot(config, {}, previous=third).answers) == list(first.answers)


def test_a_zone_with_other_records_and_the_same_hosts_changes_no_answer() -> None:
    config = configure(POLICIES)
    first = make_snapshot(config, {}, seed=b"seed")
    zones = {apex: replace(zone) for apex, zone in config.zones.items()}
    second = make_snapshot(replace(config, zones=zones), {}, seed=b"seed", previous=first)
    assert second.answers is first.answers


def test_an_address_leaves_the_host_whose_records_its_certificate_does_not_fit() -> None:
    text = CONFIGURATION.replace("role: primary}", f'role: primary, tlsa: "3 1 1 {"ab" * 32}"}}')
    for dane, others in (("require", {21, 31}), ("warn", {11, 21, 31})):
        config = configure(f"health: {{check: starttls, dane: {dane}}}\n{text}")
        key = next(target.key for target in targets_of(config) if target.address == "192.0.2.11")
        before = make_snapshot(config, {})
        unfit = Assessed.UP._replace(invalid_for=frozenset({"mx1.example.com", "mx2.example.com"}))
        snapshot = make_snapshot(config, {key: unfit}, previous=before)
        answer = snapshot.answers[MX1, A]
        assert {address[-1] for address in answer.variants[0]} == others
        # The other hosts are unaffected: mx2 has no TLSA records for the certificate to match.
        for name in ("mx2.example.com.", "mx3.example.com."):
            host_answer = snapshot.answers[from_text(name), A]
            assert host_answer.variants == before.answers[from_text(name), A].variants
        why = {choice.why for choice in answer.selection.choices}
        assert ("its certificate is not valid for this host" in why) == (dane == "require")
        again = make_snapshot(config, {}, previous=snapshot)
        assert len(again.answers[MX1, A].variants[0]) == 3
    down = make_snapshot(config, {key: unfit._replace(verdict=Verdict.DOWN)})
    assert {choice.assessment.label for choice in down.answers[MX1, A].selection.choices} == {
        "down", "unknown",
    }  # fmt: skip


def test_a_secret_is_made_up_only_where_none_is_given() -> None:
    config, made_up, own = configure(), bytes(16), bytes(range(16))
    assert make_snapshot(config, {}, made_up_secret=made_up).cookie_secrets == (made_up,)
    given = replace(config, server=replace(config.server, cookie_secrets=(own,)))
    assert make_snapshot(given, {}, made_up_secret=made_up).cookie_secrets == (own,)


def test_an_override_visits_only_the_hosts_of_its_role(monkeypatch: pytest.MonkeyPatch) -> None:
    config = configure()
    before = make_snapshot(config, {})
    overrides = {("server1", "primary"): Override(Verdict.DOWN, 0)}
    expected = make_snapshot(config, {}, overrides=overrides)
    visited = set()

    def selecting(host, *arguments, **options):
        visited.add(host.name)
        return select(host, *arguments, **options)

    monkeypatch.setattr("rrdns.selection.snapshot.select", selecting)
    after = make_snapshot(config, {}, overrides=overrides, previous=before)
    assert dict(after.answers) == dict(expected.answers)
    users = {
        host.name
        for host in config.hosts()
        if any((member.node, member.role) in overrides for member in host.members)
    }
    assert visited == users != {host.name for host in config.hosts()}


def test_the_healthy_hosts_follow_each_change() -> None:
    config = configure()
    keys = [target.key for target in targets_of(config)]
    snapshot = make_snapshot(config, {})
    for up in (keys[:1], keys, keys[-1:], keys[:1], []):
        healths = dict.fromkeys(up, Assessed.UP)
        snapshot = make_snapshot(config, healths, previous=snapshot)
        assert snapshot.healthy_hosts == make_snapshot(config, healths).healthy_hosts
        assert bool(snapshot.healthy_hosts) == bool(up)
