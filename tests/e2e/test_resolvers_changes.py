"""What users of unbound and BIND see when nodes die, and how they are spread over the nodes."""

import os
from collections import Counter
from collections.abc import Callable, Iterator

import pytest
from support.servers.control import Control
from support.servers.failover import assert_no_slower_than_defaults
from support.servers.resolvers import BIND, UNBOUND, Resolver, resolver
from support.servers.small_internet import NODES, SmallInternet, behind, small_internet
from support.waiting import wait_until

pytestmark = pytest.mark.slow

NAMES = {"mx1.example.com": "primary", "mx2.corp.test": "secondary"}
# Each resolver query comes from a new port, over IPv4 or IPv6, so it may reach any server loop.
# Each loop has its own round-robin position.
LOOPS = 2 * len(os.sched_getaffinity(0))
QUESTIONS = [(name, family) for name in NAMES for family in ("A", "AAAA")]

Resolvers = tuple[Resolver, Resolver]


@pytest.fixture(scope="module")
def internet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SmallInternet]:
    """One simulated Internet for all tests in this file; each test restores its state."""
    with small_internet(tmp_path_factory.mktemp("internet")) as running:
        yield running


@pytest.fixture(scope="module")
def resolvers(internet: SmallInternet) -> Iterator[Resolvers]:
    """A running Unbound and a running BIND resolver."""
    with resolver(UNBOUND, internet) as unbound, resolver(BIND, internet) as bind:
        yield unbound, bind


def _answers(addresses: Callable[[str, str], set[str]]) -> list[set[str]]:
    return [addresses(name, family) for name, family in QUESTIONS]


def _expected(without: str) -> list[set[str]]:
    return _answers(lambda name, family: behind(NAMES[name], family, without=without))


def test_a_dead_node_leaves_resolver_answers_and_returns(
    internet: SmallInternet, resolvers: Resolvers
) -> None:
    ours = internet.ours()

    def becomes(without: str) -> None:
        expected = _expected(without)
        wait_until(lambda: _answers(ours.addresses) == expected, 60, "rrdns")
        for running in resolvers:
            # The cache is not flushed here: the old answer expires with its one-second TTL.
            brief = behind("primary", "A", without=without)
            wait_until(lambda: running.addresses("brief.example.com", "A") == brief, 60, "TTL")  # noqa: B023
            assert {ttl for _, ttl, _, _ in running.ask("brief.example.com", "A").answers} <= {0, 1}
            running.flush()
            assert _answers(running.addresses) == expected

    assert {ttl for _, ttl, _, _ in ours("brief.example.com", "A").answers} == {1}
    assert_no_slower_than_defaults(Control(internet.directory / "control.sock"))
    assert _answers(ours.addresses) == _expected(without="")
    becomes(without="")
    internet.nodes["server2"].kill()
    becomes(without="server2")
    internet.revive("server2")
    becomes(without="")


@pytest.mark.parametrize("family", ["A", "AAAA"])
def test_the_users_of_resolvers_are_spread_over_the_nodes(
    resolvers: Resolvers, family: str
) -> None:
    # BIND reorders the records of an RRset, so test with answers that have only one address.
    for running in resolvers:
        outcomes: Counter[str] = Counter()
        for _ in range(6 * len(NODES)):
            running.flush()
            outcomes.update(running.ask("single.example.com", family).values)
        assert outcomes.keys() == set(behind("primary", family))
        assert max(outcomes.values()) - min(outcomes.values()) <= LOOPS


def test_the_order_of_an_answer_passes_through_unbound(resolvers: Resolvers) -> None:
    unbound, _ = resolvers
    leads: Counter[str] = Counter()
    for _ in range(6 * len(NODES)):
        unbound.flush()
        leads[unbound.ask("mx1.example.com", "A").values[0]] += 1
    assert leads.keys() == set(behind("primary", "A"))
    assert max(leads.values()) - min(leads.values()) <= LOOPS


def test_resolvers_fail_for_a_domain_that_is_not_ours(resolvers: Resolvers) -> None:
    for running in resolvers:
        assert running.faults() == []
        assert running.ask("stranger.test", "MX").status == "SERVFAIL"
        assert any("refused" in fault for fault in running.faults())
