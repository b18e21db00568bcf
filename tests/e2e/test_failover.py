"""Failover with default settings, for forty nodes that die, defer mail, go silent or hang.

A real server and real SMTP servers run in a network namespace. Each address fails and recovers at a
random point in its check interval. A client queries constantly, and the log counts the checks.
`tests/unit/service/test_failover_delay.py` measures the time that a failover takes.
"""

import json
import random
import signal
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from support.machines.netns import Namespace, namespace
from support.servers.control import Control
from support.servers.failover import probe_settings, state_changes
from support.servers.serving import configuration, serving
from support.smtp.farm import Farm, farm
from support.waiting import wait_until
from support.wire.answers_seen import watching

pytestmark = pytest.mark.slow

REPEATS = 10
FAILURES = ("killed", "busy", "silent", "stopped")
PHASE_SECONDS = 3.0


@dataclass(frozen=True)
class Node:
    """One node, with an address in each family; `fails` is the address that fails."""

    name: str
    kind: str
    ipv4: str
    ipv6: str
    fails: str

    @property
    def other(self) -> str:
        return self.ipv6 if self.fails == self.ipv4 else self.ipv4


def nodes() -> Iterator[Node]:
    for block, kind in enumerate([*FAILURES, "steady"]):
        for number in range(1, REPEATS + 1):
            ipv4, ipv6 = f"10.25.{block}.{number}", f"fd25:{block + 1}::{number:x}"
            fails = ipv4 if number % 2 else ipv6
            yield Node(f"{kind}{number}", kind, ipv4, ipv6, fails)


NODES = [node for node in nodes() if node.kind != "steady"]
STEADY = [node for node in nodes() if node.kind == "steady"][:2]
ALWAYS = {address for node in STEADY for address in (node.ipv4, node.ipv6)}


def place(address: str) -> str:
    return f"{address}:25"


def fail(node: Node, inside: Namespace, smtp: Farm) -> None:
    match node.kind:
        case "killed":
            smtp.send(place(node.fails), signal.SIGKILL)
        case "busy":
            smtp.send(place(node.fails), signal.SIGUSR1)
        case "silent":
            inside.drop(node.fails)
        case _:
            smtp.send(place(node.fails), signal.SIGSTOP)


def mend(node: Node, inside: Namespace, smtp: Farm) -> None:
    match node.kind:
        case "killed":
            smtp.start_again(place(node.fails))
        case "busy":
            smtp.send(place(node.fails), signal.SIGUSR2)
        case "silent":
            inside.undrop(node.fails)
        case _:
            smtp.send(place(node.fails), signal.SIGCONT)


def each_at_its_phase(act: Callable[[Node], None], chance: random.Random) -> None:
    """Apply `act` to each node at a random time in the check interval."""
    begun = time.monotonic()
    phases = sorted((chance.uniform(0, PHASE_SECONDS), node.name, node) for node in NODES)
    for phase, _, node in phases:
        time.sleep(max(0.0, begun + phase - time.monotonic()))
        act(node)


def test_failing_addresses_leave_and_return_after_the_configured_number_of_checks(
    tmp_path: Path,
) -> None:
    every = [address for node in [*NODES, *STEADY] for address in (node.ipv4, node.ipv6)]
    failing = {node.fails for node in NODES}
    the_others = ",".join(place(address) for address in every if address not in failing)
    path = tmp_path / "rrdns.yaml"
    path.write_text(
        configuration(
            listen=["127.0.0.1:53"],
            nodes={node.name: json.dumps([node.ipv4, node.ipv6]) for node in [*NODES, *STEADY]},
            directory=tmp_path,
            health="",
            server="  log: {level: debug}\n",
        ).replace("mx1: {role: primary}", "mx1: {role: primary, max_answers: 255}")
    )
    chance = random.Random(1)
    with (
        namespace(*every) as inside,
        farm([*(place(node.fails) for node in NODES), the_others], inside.command()) as smtp,
        serving(path, prefix=inside.command()) as server,
        watching(inside, "127.0.0.1", "mx1.example.com") as seen,
    ):
        # The server finishes its first round of checks before it answers, so the first answer is
        # complete.
        wait_until(lambda: seen.now() == set(every), 60, "answers")
        wait_until(
            lambda: server.output.count("kind=transaction result=ok") >= len(every),
            60,
            "the first transactions",
        )
        (settings,) = probe_settings(Control(tmp_path / "control.sock"))
        each_at_its_phase(lambda node: fail(node, inside, smtp), chance)
        wait_until(lambda: failing.isdisjoint(seen.now()), 120, "all failing addresses are out")
        # Only the failed address is removed: each address of a node is checked separately.
        assert seen.now() == ALWAYS | {node.other for node in NODES}
        each_at_its_phase(lambda node: mend(node, inside, smtp), chance)
        wait_until(lambda: seen.now() == set(every), 60, "all addresses are back")
    assert seen.unanswered == 0
    log = server.output
    for address in failing:
        expected = [("up", 1), ("down", settings.fall), ("up", settings.rise)]
        assert state_changes(log, address) == expected, address
    # Each failed address was removed and restored exactly once, and no healthy one was ever
    # removed.
    assert {address for address in every if len(seen.changes[address]) != 1} == failing
    assert all(len(seen.changes[address]) == 3 for address in failing)
