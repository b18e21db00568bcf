"""The failover benchmark: its trials, the servers' configurations, and its tables."""

import json
import math
import time
from pathlib import Path
from typing import Any

import pytest

from bench.failover import together, watching
from bench.failover.contestants import CONTESTANTS, Contestant
from bench.failover.events import Kind, addresses
from bench.failover.run import read, section, shown
from bench.failover.watching import Asker, Plan, Seen, watch
from bench.report.goals import Verdict, outcomes
from rrdns.config.files.loader import load
from rrdns.model.index import targets_of


class Node:
    """A fake node that fails and recovers immediately, and counts its failures."""

    def __init__(self) -> None:
        self.up = True
        self.failures = 0

    def fail(self) -> None:
        self.up = False
        self.failures += 1

    def recover(self) -> None:
        self.up = True


class Witness(Asker):
    """A fake DNS client; `sees` and `forgives` say if its server detects failure and recovery."""

    def __init__(self, node: Node, *, sees: bool = True, forgives: bool = True) -> None:
        super().__init__(9, Kind.DEATH, "127.0.0.1")
        self._node, self._sees, self._forgives = node, sees, forgives

    async def answers(self) -> bool | None:
        if self._node.up:
            return self._forgives or not self._node.failures
        return not self._sees


@pytest.fixture(autouse=True)
def _hurry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watching, "_PAUSE_SECONDS", (0.0, 0.0))
    monkeypatch.setattr(watching, "_POLL_SECONDS", 0.001)


async def _watch(asker: Asker, node: Any, repeats: int = 3, seconds: float = 60.0) -> Seen:
    plan = Plan(0.05, repeats, 0.0, time.monotonic() + seconds)
    try:
        return await watch(asker, node, plan, seed=1)
    finally:
        asker.close()


async def test_each_failure_and_each_return_is_timed() -> None:
    node = Node()
    seen = await _watch(Witness(node), node)
    assert node.failures == 3
    assert len(seen.out) == len(seen.back) == 3
    assert all(one is not None and one < 0.05 for one in seen.out + seen.back)


async def test_no_failure_begins_after_its_time_but_the_first() -> None:
    node = Node()
    assert len((await _watch(Witness(node), node, seconds=-1.0)).out) == 1


async def test_an_undetected_failure_is_not_repeated_and_has_no_recovery() -> None:
    node = Node()
    assert await _watch(Witness(node, sees=False), node) == Seen([None], [])
    assert node.up


async def test_a_node_that_does_not_come_back_is_given_up() -> None:
    node = Node()
    seen = await _watch(Witness(node, forgives=False), node)
    assert len(seen.out) == 1
    assert seen.back == [None]


def test_every_server_has_nodes_of_its_own() -> None:
    found = [one for number in range(5) for own in addresses(number).values() for one in set(own)]
    fails = [own[0] for number in range(5) for own in addresses(number).values()]
    assert len(set(fails)) == 20
    assert len(set(found)) == 20 + 5 * 2


@pytest.mark.parametrize("contestant", CONTESTANTS, ids=lambda one: str(one.name))
def test_every_server_is_configured_with_all_nodes(tmp_path: Path, contestant: Contestant) -> None:
    hosts = addresses(1)
    assert contestant.write("program", tmp_path, 5399, hosts)[0] == "program"
    text = "".join(path.read_text() for path in tmp_path.rglob("*") if path.is_file())
    assert "5399" in text
    assert all(address in text for own in hosts.values() for address in own)
    assert all(kind.value in text for kind in Kind)


def test_cells_show_median_longest_and_number() -> None:
    assert shown([1.0, 3.0, 2.0], 40.0) == "2.0 (3.0; 3)"
    assert shown([1.0, None], 40.0) == "1.0 (1.0; 1), not within 40 s"
    assert shown([None], 40.0) == "not within 40 s"
    assert shown([], 40.0) == "-"


def test_the_table_has_two_lines_a_failure_and_a_column_a_server() -> None:
    printed = {
        "rrdns": {"death": {"out": [1.0], "back": [3.0]}, "stop": {"out": [20.0], "back": [1.0]}},
        "gdnsd": {"death": {"out": [None], "back": []}, "stop": {"out": [None], "back": []}},
    }
    made = section(read(json.dumps(printed)), 40.0)
    table = [line for line in made.lines if line.startswith("| ")]
    assert table == [
        "| event | rrdns | gdnsd |",
        "| dead node (refuses connections): removed | 1.0 (1.0; 1) | not within 40 s |",
        "| restored after recovery | 3.0 (3.0; 1) | - |",
        "| hung node (accepts connections, never greets): removed | 20.0 (20.0; 1)"
        " | not within 40 s |",
        "| restored after recovery | 1.0 (1.0; 1) | - |",
    ]
    assert made.figures == {
        "out/death/rrdns": 1.0,
        "back/death/rrdns": 3.0,
        "out/stop/rrdns": 20.0,
        "back/stop/rrdns": 1.0,
        "out/death/gdnsd": math.inf,
        "out/stop/gdnsd": math.inf,
    }


def test_one_trial_that_times_out_misses_the_goal() -> None:
    (outcome,) = outcomes([section({"rrdns": {Kind.DEATH: Seen([1.0, None])}}, 40.0)])
    assert outcome.verdict is Verdict.MISSED
    assert outcome.goal.shown(outcome.value) == "timed out"


def test_the_summary_gives_default_and_tuned_times_and_mentions_the_ttl() -> None:
    found = {
        "rrdns": {Kind.DEATH: Seen([1.0, 3.0, 2.0])},
        "gdnsd": {Kind.DEATH: Seen([None])},
        "gdnsd, 3 s": {Kind.DEATH: Seen([5.0, 6.0, None])},
        "PowerDNS": {Kind.DEATH: Seen([None])},
        "PowerDNS, 1 s": {Kind.DEATH: Seen([1.0, None])},
    }
    (row,) = section(found, 40.0).headlines
    assert row.cells == {
        "rrdns": "2.0 s",
        "gdnsd": "not within 40 s; tuned: 6.0 s",
        "PowerDNS": "not within 40 s",
    }
    assert "3 trials" in row.note
    assert "TTL" in row.note


def test_a_cluster_is_compared_by_its_last_member() -> None:
    out = [
        {"alone": 2.0, "ns1": 1.0, "ns2": 1.0, "ns3": 1.25},
        {"alone": 4.0, "ns1": 1.5, "ns2": 2.0, "ns3": 1.5},
        {"alone": 1.0, "ns1": 3.0, "ns2": 3.0, "ns3": 3.0},
    ]
    cores = {"alone": 0.03, "ns1": 0.02, "ns2": 0.04, "ns3": 0.01}
    seen = together.Seen(out, cores, 0.1, [0.2, 0.4], [0.001] * 99 + [0.5])
    found = together.section(seen, together.Plan())
    assert found.figures == {
        "ratio": 1.0,
        "apart": 0.5,
        "core": 4.0,
        "writes": 0.1,
        "override": 0.4,
        "p99": 500.0,
    }
    assert "| failover of the last cluster member, s | median 2.00, longest 3.00 |" in found.lines


def test_the_configuration_of_the_comparison_is_valid(tmp_path: Path) -> None:
    file = tmp_path / "rrdns.yaml"
    file.write_text(
        together.configuration(
            tmp_path, 5399, 200, "cluster: {etcd: {endpoints: ['http://127.0.0.1:2379']}}\n"
        )
    )
    assert len(targets_of(load(file).config)) == 200
