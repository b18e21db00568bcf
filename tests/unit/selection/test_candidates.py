"""Nodes that reply 421 stay in DNS while the others are busy too; flap damping has limits."""

from dataclasses import replace

import pytest
from support.worlds.hosts import count, numbers, situation

from rrdns.model.hosts import OWN_ADDRESS
from rrdns.model.targets import Family, Override, Verdict
from rrdns.selection.select import select


def ipv4(v4, need=1, overrides=None, **changes):
    host, healths = situation(v4, "", count(need))
    return select(replace(host, **changes), healths, overrides or {}, None)[Family.IPV4]


@pytest.mark.parametrize(
    ("states", "wanted"),
    [
        ("f u u", "23"),
        ("f b u", "23"),
        ("f b b", "123"),
        ("f b d", "12"),
        ("f b b u", "1234"),
        ("F F d", "12"),
        # A node is removed despite the load if it has passed no check for a minute, or fails with
        # something other than 421.
        ("t b b", "23"),
        ("d b b", "23"),
    ],
)
def test_a_full_node_stays_only_if_most_others_are_busy(states, wanted):
    selection = ipv4(states)
    assert (numbers(selection), selection.failopen) == (wanted, False)


def test_a_full_node_is_marked_and_explained():
    first = ipv4("f b b").choices[0]
    assert first.is_full
    assert first.why == "full (421), returned because the other nodes are also under load"


@pytest.mark.parametrize(
    ("states", "need", "wanted"),
    [
        ("h u u", 1, "23"),
        ("h u", 1, "2"),
        ("h h u", 1, "23"),
        ("h h h u u u", 1, "3456"),
        ("h h u u u", 1, "2345"),
        # Nodes that have failed do not count toward the quota.
        ("h h h h h d d d d", 1, "2345"),
        ("h h u u u u d d d", 1, "3456"),
        ("h h u u u d", 1, "2345"),
        # A flapping node that is down still uses up the flap damping quota, so the second one stays
        # in DNS.
        ("H h u", 1, "23"),
        # Flap damping never removes the last working nodes.
        ("h", 1, "1"),
        ("h d d", 1, "1"),
        ("h l l", 1, "123"),
        ("h u d", 2, "12"),
        ("h 2u", 1, "2"),
        # Under load every node is needed, so flap damping does not remove overloaded ones.
        ("h b b", 1, "123"),
        ("B u u", 1, "23"),
        ("B b u", 1, "123"),
    ],
)
def test_a_third_of_the_nodes_may_be_held_out(states, need, wanted):
    assert numbers(ipv4(states, need)) == wanted


def test_a_node_that_is_held_out_is_marked_and_explained():
    first = ipv4("h u u").choices[0]
    assert first.is_held_out
    assert first.why == "healthy, but held out because it is flapping"


def test_an_override_comes_before_a_hold():
    assert numbers(ipv4("h u u", overrides={("server1", None): Override(Verdict.UP, 1.0)})) == "123"


def test_each_of_a_hosts_own_addresses_counts_as_a_node():
    host, healths = situation("h h u")
    own = tuple(replace(each, node="mx1.example.com", role=OWN_ADDRESS) for each in host.members)
    selections = select(replace(host, members=own), healths)
    assert numbers(selections[Family.IPV4]) == "23"


@pytest.mark.parametrize(
    ("states", "need", "wanted"),
    [("u u u", 1, "23"), ("u u d", 2, "12"), ("u d d", 1, "1"), ("d d d", 1, "123"),
     ("u d 2u", 1, "3")],
)  # fmt: skip
def test_weight_0_is_a_reserve_with_the_policy_proportional(states, need, wanted):
    first, *others = situation(states)[0].members
    selection = ipv4(
        states, need, policy="proportional", members=(replace(first, weight=0), *others)
    )
    assert numbers(selection) == wanted
    if states == "u u u":
        assert selection.choices[0].why == "healthy, kept in reserve: its weight is 0"
    if need == 2:
        assert selection.choices[0].why == (
            "healthy, returned despite its weight 0 because too few others are healthy"
        )


def test_an_unchecked_address_follows_no_drain_of_another_role():
    host, healths = situation("u u", "l l")
    members = [replace(each, role="primary6") if ":" in each.target.address else each
               for each in host.members]  # fmt: skip
    drain = {("server1", "primary"): Override(Verdict.DOWN, 0.0)}
    selections = select(replace(host, members=tuple(members)), healths, drain)
    assert [numbers(selections[family]) for family in Family] == ["2", "12"]


def test_an_unchecked_address_does_not_wait_for_another_unchecked_one():
    host, healths = situation("u l", "l l")
    key = host.members[1].target.key
    healths[key] = healths[key]._replace(is_pending=True)
    assert numbers(select(host, healths)[Family.IPV6]) == "12"


def test_an_unchecked_address_says_why_it_follows_its_node_out():
    choices = select(*situation("u a p", "l l l"))[Family.IPV6].choices
    assert [each.why for each in choices[1:]] == [
        "drained by its agent",
        "has yet to pass its checks",
    ]
