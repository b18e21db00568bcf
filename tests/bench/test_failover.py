"""The failover benchmark: its trials, the servers' configurations, and its tables."""

import asyncio
import itertools
import math
import time
from types import SimpleNamespace

import pytest
from support.stages.clocks import in_idle_time

from bench.failover import watching
from bench.failover.contestants import contestants
from bench.failover.events import Kind, failing_addresses, healthy_addresses
from bench.failover.run import Trial
from bench.failover.tables import section
from bench.failover.watching import Plan, Seen, watch
from bench.report.goals import Verdict, outcomes
from rrdns.config.files.loader import load
from rrdns.model.index import targets_of

NEVER = math.inf


class Node:
    """A fake node that is checked all the time, and fails and recovers immediately."""

    def __init__(self, address):
        self.address, self.up = address, True
        self.checked = self.failed = self.recovered = None

    def check_times(self, *, transactions):
        self.checked = watching.time.monotonic()
        return [self.checked]

    def fail(self):
        self.up, self.failed = False, watching.time.monotonic()

    def recover(self):
        self.up, self.recovered = True, watching.time.monotonic()


class Witness:
    """A fake DNS client; `sees` says whether its server detects failures."""

    def __init__(self, nodes, *, sees=True):
        self._nodes, self._sees = nodes, sees

    async def presence(self, addresses):
        return {node.address: node.up or not self._sees for node in self._nodes}


@pytest.fixture(autouse=True)
def _hurry(monkeypatch):
    monkeypatch.setattr(watching, "_STAGGER_SECONDS", 0.0)
    monkeypatch.setattr(watching, "_POLL_SECONDS", 0.001)


@in_idle_time
async def test_the_nodes_fail_at_spaced_points_after_a_check_and_each_change_is_timed(monkeypatch):
    now = asyncio.get_running_loop().time
    monkeypatch.setattr(watching, "time", SimpleNamespace(monotonic=now))
    nodes = [Node(address) for address in "abc"]

    def is_returned(node):
        """The server needs 0.03 s to remove a node, and 0.05 s to restore it."""
        if node.recovered is not None:
            return now() >= node.recovered + 0.05
        return node.up or now() < node.failed + 0.03

    async def presence(addresses):
        return {node.address: is_returned(node) for node in nodes}

    seen = await watch(SimpleNamespace(presence=presence), nodes, Plan(600, 0, 0.06))
    assert [node.failed - node.checked for node in nodes] == pytest.approx([0, 0.02, 0.04])
    assert seen.out == pytest.approx([0.03] * 3, abs=0.002)
    assert seen.back == pytest.approx([0.05] * 3, abs=0.002)


async def test_an_undetected_failure_has_no_recovery():
    nodes = [Node("a")]
    assert await watch(Witness(nodes, sees=False), nodes, Plan(0.01, 0, 0)) == Seen([NEVER], [])


async def test_a_node_that_does_not_come_back_is_given_up(monkeypatch):
    node = Node("a")
    # The recovery fails, and from then on the clock leaps by a minute at each reading.
    leaps = itertools.count(time.monotonic(), 60)
    clock = SimpleNamespace(monotonic=lambda: next(leaps))
    node.recover = lambda: monkeypatch.setattr(watching, "time", clock)
    seen = await watch(Witness([node]), [node], Plan(600, 0, 0))
    assert seen.back == [NEVER]


def test_every_server_has_nodes_of_its_own():
    addresses = [
        address
        for server in range(10)
        for own in (healthy_addresses(server, 6), *(failing_addresses(server, k, 6) for k in Kind))
        for address in own
    ]
    assert len(set(addresses)) == 10 * 6 * 6


@pytest.mark.parametrize("contestant", contestants(), ids=lambda one: one.name)
def test_every_server_is_configured_with_all_nodes(tmp_path, contestant):
    hosts = {kind.value: failing_addresses(1, kind, 2) + healthy_addresses(1, 2) for kind in Kind}
    assert contestant.write("program", tmp_path, 5399, hosts)[0] == "program"
    text = "".join(path.read_text() for path in tmp_path.rglob("*") if path.is_file())
    assert "5399" in text
    assert all(address in text for own in hosts.values() for address in own)
    assert all(host in text for host in hosts)
    if contestant.name.startswith("rrdns"):
        assert len(targets_of(load(tmp_path / "rrdns.yaml").config)) == 12


def _section():
    times = {
        "rrdns": [Seen([3.0, 2.0, 1.0], [3.0]), Seen([5.0, 4.0, 3.0], [1.0])],
        "rrdns, 1 s": [Seen([1.0, 0.5, 0.1], [1.0]), Seen([2.2, 1.8, 1.2], [1.0])],
        "gdnsd": [Seen([NEVER] * 3), Seen([NEVER] * 3)],
        "PowerDNS": [Seen([5.0, 4.0, 2.0], [2.0]), Seen([NEVER, 5.0, 4.0])],
        "PowerDNS, 1 s": [Seen([1.0, 0.5, 0.1], [1.0]), Seen([2.0, 1.5, 1.0], [1.0])],
    }
    by_kind = {name: dict(zip(Kind, own, strict=False)) for name, own in times.items()}
    return section(by_kind, Trial(patience=40, repeats=3, kinds=("death", "silence")))


def test_cells_show_the_median_and_the_longest_time():
    lines = _section().lines
    assert (
        "| silent node (drops all packets) | 4.0 (5.0) | 1.8 (2.2) | not within 40 s"
        " | 5.0 (not within 40 s) | 1.5 (2.0) |"
    ) in lines
    assert (
        "| silent node (drops all packets) | 1.0 (1.0) | 1.0 (1.0) | - | - | 1.0 (1.0) |" in lines
    )


def test_each_rival_is_compared_with_the_rrdns_of_like_settings_by_the_worse_failure():
    assert _section().figures == pytest.approx(
        {"missed": 0, "gdnsd": 0, "PowerDNS": 0.75, "PowerDNS, 1 s": 1.2}
    )


def test_a_failure_that_rrdns_does_not_find_misses_the_goals():
    times = {name: {Kind.DEATH: Seen([NEVER])} for name in ("rrdns", "gdnsd")}
    ratio, missed = outcomes([section(times, Trial(kinds=("death",)))])
    assert ratio.verdict is missed.verdict is Verdict.MISSED
    assert ratio.goal.shown(ratio.value) == "timed out"


def test_the_summary_gives_default_and_tuned_times_and_mentions_the_ttl():
    dead, _ = _section().headlines
    assert dead.cells == {
        "rrdns": "2.0 s / 0.5 s",
        "gdnsd": "not within 40 s",
        "PowerDNS": "4.0 s / 0.5 s",
    }
    assert "3 nodes" in dead.note
    assert "TTL" in dead.note
