"""The policy `proportional`, measured with a sender that picks a random address of an answer."""

from collections import Counter
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.worlds.assessments import Assessed
from support.worlds.tables import configure

from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.selection.policies import MAX_VARIANTS, AddressOrders, round_robin, weighted
from rrdns.selection.proportional import proportional
from rrdns.selection.snapshot import make_snapshot


def answers_for(weights, max_answers=8, start=0):
    by_address = {bytes([number]): Fraction(weight) for number, weight in enumerate(weights)}
    return proportional(by_address, start=start, max_answers=max_answers).variants


def shares(variants):
    mail = Counter()
    for variant in variants:
        for address in variant:
            mail[address[-1]] += Fraction(1, len(variant) * len(variants))
    return mail


def test_three_to_one_to_one():
    variants = answers_for([3, 1, 1])
    assert shares(variants) == {0: Fraction(3, 5), 1: Fraction(1, 5), 2: Fraction(1, 5)}
    assert sorted(map(len, variants)) == [1, 2, 2, 2, 2]
    assert Counter(variant[0][0] for variant in variants) == {0: 3, 1: 1, 2: 1}


@pytest.mark.parametrize("weights", [[1, 1, 1], [0, 0, 0]])
def test_equal_weights_are_round_robin(weights):
    variants = answers_for(weights)
    assert {frozenset(variant) for variant in variants} == {frozenset({b"\0", b"\1", b"\2"})}
    assert len({variant[0] for variant in variants}) == 3


def test_no_address_gives_no_answer():
    assert proportional({}, start=1, max_answers=8) == AddressOrders((), ())


@given(
    st.lists(st.integers(1, 100), min_size=1, max_size=40), st.integers(1, 10), st.integers(0, 9)
)
def test_any_weights(weights, max_answers, start):
    variants, total = answers_for(weights, max_answers, start), sum(weights)
    assert len(variants) <= MAX_VARIANTS
    mail = shares(variants)
    for number, weight in enumerate(weights):
        assert abs(mail[number] - Fraction(weight, total)) <= Fraction(1, MAX_VARIANTS)
    assert all(len(set(variant)) == len(variant) <= max_answers for variant in variants)
    if max_answers > 1:
        # No more answers have a single address than the heaviest node's share makes necessary.
        alone = Fraction(sum(len(variant) == 1 for variant in variants), len(variants))
        assert alone <= max(0, 2 * Fraction(max(weights), total) - 1 + Fraction(1, MAX_VARIANTS))


def test_the_addresses_of_a_node_share_its_weight_and_a_dead_node_gets_nothing():
    config = configure("""
nodes:
  two: {primary: [192.0.2.1, 192.0.2.2], weight: 2}
  one: {primary: 192.0.2.3, weight: 2}
  dead: {primary: 192.0.2.4, weight: 9}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary, policy: proportional}}
""")
    healths = {targets_of(config)[-1].key: Assessed.DOWN}
    answer = make_snapshot(config, healths).answers[from_text("mx1.example.com."), A]
    assert shares(answer.variants) == {1: Fraction(1, 4), 2: Fraction(1, 4), 3: Fraction(1, 2)}


@pytest.mark.parametrize("policy", ["round-robin", "weighted", "proportional"])
def test_a_shortened_answer_is_spread_over_the_racks(policy):
    ring = [bytes([number]) for number in range(40)]
    if policy == "round-robin":
        variants = round_robin(ring, ring, start=0, max_answers=8).variants
    elif policy == "weighted":
        variants = weighted(dict.fromkeys(ring, 1), ring, start=0, max_answers=8).variants
    else:
        variants = answers_for([1] * 40)
    for variant in variants:
        assert len(variant) == 8
        # Postfix tries five addresses, so an answer must have fewer than five from any one rack of
        # ten nodes.
        assert max(Counter(address[0] // 10 for address in variant).values()) < 5
