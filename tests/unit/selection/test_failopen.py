"""Failing open: which addresses are returned, and how many while another host is healthy.

Each word of a situation is one address: an optional tier, and a letter for its state.

| letter | the address | letter | the address |
|---|---|---|---|
| u | is up | t | defers mail |
| d | is down for an unknown cause | r | rejects the checks |
| p, ? | is pending, or unknown | v | delivers mail unfiltered |
| c | refuses connections | k | keeps mail in its queue |
| s | stalls | m | fails the command check |
| x | has an invalid certificate | a | is drained by its agent |
| l | cannot be checked | C, K, T | has two failures: r and c, r and k, k and t |

`CONDITIONS` in `support/worlds/hosts.py` defines these and the rarer letters. A result lists the
addresses by position, and ends in `*` if they take turns.
"""

from dataclasses import replace

import pytest
from support.worlds.assessments import Assessed
from support.worlds.hosts import CONDITIONS, LETTERS, count, make_host, numbers, situation
from support.worlds.tables import configure

from rrdns.model.index import targets_of
from rrdns.model.names import from_text
from rrdns.model.rrtypes import A
from rrdns.model.targets import Family, Override, Verdict
from rrdns.selection.select import select
from rrdns.selection.snapshot import make_snapshot

DOWN = Override(Verdict.DOWN, 1.0)


def selected(v4, v6="", need=1, drained="", **options):
    host, healths = situation(v4, v6, count(need))
    overrides = {(f"server{number}", None): DOWN for number in drained}
    selections = select(host, healths, overrides, None, **options)
    return tuple(numbers(each) + "*" * each.one_at_a_time for each in selections.values())


@pytest.mark.parametrize(
    ("v4", "v6", "wanted"),
    [
        # An unreachable node may only have banned the name server, unless the others greet late.
        ("c t t", "", ("123", "")),
        ("c r c", "", ("123", "")),
        ("x c", "", ("12", "")),
        ("s c c", "", ("123", "")),
        ("s c", "", ("1", "")),
        ("s s c", "", ("12", "")),
        # Any of these failures may be the checks' own.
        ("r r r", "", ("123", "")),
        ("r r t", "", ("123", "")),
        ("r t c", "", ("123", "")),
        ("r v v", "", ("123", "")),
        ("s t t", "", ("123", "")),
        ("d m t", "", ("123", "")),
        # A harm that most nodes do not show is real, and so is a further fault.
        ("r t t", "", ("23", "")),
        ("v s t", "", ("23", "")),
        ("r r v", "", ("12", "")),
        ("r K K", "", ("1", "")),
        ("r r C", "", ("123", "")),
        # If all do harm, the one that also rejects the checks may have been repaired.
        ("k k K", "", ("123", "")),
        # Tier 1 may be broken, and tier 2 only refuse the checks.
        ("c 2t", "", ("12", "")),
        ("t 2t", "", ("12", "")),
        ("t 2r 3r", "", ("123", "")),
        ("d d d", "d d", ("123", "12")),
        # A drain requested by a node's agent is treated like an operator's drain.
        ("a d", "", ("2", "")),
        ("a a", "a a", ("12", "")),
        # An address that cannot be health-checked is returned in addition to the failing ones, not
        # instead of them.
        ("l d d", "", ("123", "")),
        ("l d u", "", ("13", "")),
        ("l c a", "", ("12", "")),
        ("d d", "l l", ("12", "12")),
        # But while a node works, it follows its node's other address.
        ("v u c", "l l l", ("2", "2")),
        ("u u c", "l l l", ("12", "12")),
        ("r r r", "l l l", ("123", "123")),
        ("u a u", "l l l", ("13", "13")),
        ("u u p", "l l l", ("12", "12")),
    ],
)
def test_the_most_promising_addresses_are_returned(v4, v6, wanted):
    assert selected(v4, v6) == wanted


@pytest.mark.parametrize(
    ("v4", "v6", "need", "wanted"),
    [
        ("d d d d d", "", 1, ("12345*", "")),
        ("d d d", "d d d", 1, ("123*", "")),
        ("d d d", "l l l", 1, ("123*", "")),
        ("", "d d", 1, ("", "12*")),
        ("d", "", 1, ("1", "")),
        ("u d d d d d", "", 2, ("12", "")),
        ("l d d", "", 1, ("1", "")),
        ("d d", "u u", 1, ("12*", "12")),
        ("? ?", "d d", 1, ("12", "")),
    ],
)
def test_an_answer_has_one_failing_address_while_another_host_is_healthy(v4, v6, need, wanted):
    assert selected(v4, v6, need, has_alternative=True) == wanted


@pytest.mark.parametrize(
    ("v4", "drained", "wanted"),
    [
        ("r c c", "", "23*"),
        ("v t t", "", "23*"),
        ("k 2c", "", "2"),
        ("r r t", "", "3"),
        ("r r r", "", "123*"),
        ("r K", "", "12*"),
        # Most nodes reject the checks alike, so the one that is switched off does not replace them.
        ("r r c", "", "12*"),
        ("r r c", "3", "12*"),
        ("s t c", "", "2"),
        ("s s c", "", "12*"),
        # A node that takes no connection does no harm, whatever it did before.
        ("r C", "", "2"),
        ("m C", "", "2"),
        ("c C", "", "12*"),
        # Possible harm ranks between none and known harm.
        ("d c", "", "2"),
        ("m c", "", "2"),
        ("d r", "", "1"),
        ("T v", "", "1"),
        # Only known harm brings a drained address back, and only a harmless one.
        ("u r", "1", "1"),
        ("a r", "", "1"),
        ("u m", "1", "2"),
        ("u c", "1", "2"),
        ("v r", "1", "2"),
        # The cluster's vote counts, not this server's own failed check.
        ("o c", "", "1"),
    ],
)
def test_the_least_harmful_addresses_are_returned_while_another_host_works(v4, drained, wanted):
    assert selected(v4, drained=drained, has_alternative=True) == (wanted, "")


@pytest.mark.parametrize(
    ("v4", "need", "alone", "beside_another_host"),
    [
        ("u r r r r", 3, "123", "123"),
        ("u r d 2c t", 2, "15", "15"),
        ("u r d 2c t", 3, "145", "145"),
        ("u r d 2c t", 4, "1345", "1345"),
        ("u t p p", 3, "134", "134"),
        ("u a r", 3, "13", "13"),
        ("r r t c", 3, "1234", "134*"),
        ("u v k t", 3, "14", "14"),
        ("t t r", 3, "123", "123*"),
        ("s s c", 3, "12", "123*"),
    ],
)
def test_min_healthy_is_filled_up_with_the_least_harmful(v4, need, alone, beside_another_host):
    assert selected(v4, need=need) == (alone, "")
    assert selected(v4, need=need, has_alternative=True) == (beside_another_host, "")


def test_a_secondary_never_gets_only_a_filler():
    host, healths = situation("r c", min_healthy=count(2))
    selection = select(host, healths, has_alternative=True)[Family.IPV4]
    assert (numbers(selection), selection.for_secondaries) == ("12", host.members[1:])


def answers(states, options):
    """Return the answers of a host whose first node is heavy, by their addresses' last octets."""
    nodes = [f"n{n}: {{primary: 192.0.2.{n}, weight: {1 if n else 8}}}" for n in range(len(states))]
    config = configure(f"""
nodes: {{{", ".join(nodes)}}}
zones:
  example.com: {{nameservers: {{ns1: 198.51.100.53}}, hosts: {{mx1: {{role: primary, {options}}}}}}}
""")
    letters = zip(targets_of(config), states, strict=True)
    healths = {target.key: (LETTERS | CONDITIONS)[letter] for target, letter in letters}
    snapshot = make_snapshot(config, healths)
    variants = snapshot.answers[from_text("mx1.example.com."), A].variants
    return ["".join(str(address[-1]) for address in variant) for variant in variants]


@pytest.mark.parametrize("policy", ["round-robin", "random", "weighted", "proportional"])
@pytest.mark.parametrize(
    ("states", "options", "wanted"),
    [
        ("ccu", "min_healthy: 2", ["20"]),
        ("tuut", "min_healthy: 4, max_answers: 2", ["10", "23"]),
        ("tuut", "min_healthy: 4, max_answers: 1", ["1", "2"]),
        # Postfix tries five addresses.
        ("uccccc", "min_healthy: 100%", ["01234", "02345", "03451", "04512", "05123"]),
        ("sss", "min_healthy: 1", ["012", "120", "201"]),
    ],
)
def test_the_policy_does_not_apply_while_a_host_fails_open(policy, states, options, wanted):
    assert answers(states, f"policy: {policy}, {options}") == wanted


def test_a_secondary_gets_one_of_the_addresses_that_take_turns():
    host, healths = make_host("d d d")
    selection = select(replace(host, rank=4), healths, has_alternative=True)[Family.IPV4]
    assert [member.target.address for member in selection.for_secondaries] == ["192.0.2.2"]
    assert selection.max_answers == 1


@pytest.mark.parametrize(
    ("v4", "v6", "need", "drained", "wanted"),
    [
        ("u d d", "", 1, "1", ("23", "")),
        ("u l l", "", 1, "1", ("23", "")),
        ("u u u", "", 3, "1", ("23", "")),
        # How a drained node fails says nothing about whether the checks are wrong.
        ("t t r", "", 1, "1", ("23", "")),
        ("u u d", "u u d", 1, "123", ("12", "")),
        ("u", "u u", 1, "1", ("1", "2")),
        ("", "u u", 1, "12", ("", "12")),
    ],
)
def test_a_drain_outranks_failing_open(v4, v6, need, drained, wanted):
    assert selected(v4, v6, need, drained) == wanted


@pytest.mark.parametrize(("spare", "drained", "wanted"), [("d", "1", "2"), ("l", "", "12")])
def test_a_fallback_that_does_not_pass_its_checks(spare, drained, wanted):
    both, healths = situation(f"d {spare}")
    fallback = replace(both, name=from_text("mx2.example.com."), members=both.members[1:])
    host = replace(both, members=both.members[:1], fallback=fallback.name)
    overrides = {(f"server{number}", None): DOWN for number in drained}
    selection = select(host, healths, overrides, fallback)[Family.IPV4]
    assert (numbers(selection), selection.failopen) == (wanted, True)


def test_why_an_address_that_its_agent_drains_is_out():
    host, healths = situation("a u")
    selection = select(host, healths)[Family.IPV4]
    assert [choice.why for choice in selection.choices] == ["drained by its agent", "healthy"]


def test_a_host_that_fails_open_follows_the_health_of_the_other_hosts():
    config = configure("""
nodes: {a1: {primary: 192.0.2.1}, a2: {primary: 192.0.2.2}, b: {primary: 192.0.2.3, pool: b}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary, pool: b}}
""")
    keys, snapshot, sizes = [target.key for target in targets_of(config)], None, []
    for other in (Assessed.DOWN, Assessed.UP, Assessed.DOWN):
        healths = dict(zip(keys, (Assessed.DOWN, Assessed.DOWN, other), strict=True))
        snapshot = make_snapshot(config, healths, previous=snapshot)
        sizes.append(len(snapshot.answers[from_text("mx1.example.com."), A].variants[0]))
    assert sizes == [2, 1, 2]
