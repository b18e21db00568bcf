"""Under attack, failover, operator overrides and UDP answers all keep working.

This relies on health checks having their own process, and untrusted clients their own threads.
`test_hostile_nodes.py` and `test_held_up.py` have more attacks.
"""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.error import HTTPError

import pytest
from support.machines.ports import free_port
from support.machines.processes import Background, background
from support.servers.control import Control
from support.servers.serving import configuration, fetch, nodes_at, serving
from support.waiting import wait_until
from support.wire import attacking
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

NODES = {f"server{number}": f"127.0.38.{number}" for number in (1, 2, 3)}
ALL = set(NODES.values())
# Attacks run in pairs to save time, because each must last until a node is removed and restored.
PAIRS = (("pipelined", "pages"), ("bursts", "huge"))
HEALTH = "interval: 500ms, fast_interval: 100ms, banner_timeout: 1m, damping: false"
# Only the node that is made to hang has a short timeout.
CHECKED = NODES | {"server2": "127.0.38.2, health: {banner_timeout: 1s}"}


@dataclass(frozen=True)
class Victim:
    """The server under attack, with its ports and its SMTP nodes."""

    server: Background
    port: int
    http: int
    control: Control
    nodes: dict[str, Background]


@contextmanager
def attacked(directory: Path, executor: str) -> Iterator[Victim]:
    """Run a server and its nodes."""
    port, smtp, http = free_port(), free_port("127.0.38.1"), free_port()
    path = directory / "rrdns.yaml"
    path.write_text(
        configuration(
            listen=[f"127.0.0.1:{port}"],
            nodes=CHECKED,
            directory=directory,
            http=f'"127.0.0.1:{http}"',
            health=f"port: {smtp}, {HEALTH}",
            limits="exempt: [], all_per_second: 0",
            server=f"  executor: {executor}\n",
        )
    )
    places = {name: [f"{address}:{smtp}"] for name, address in NODES.items()}
    with nodes_at(places, directory) as nodes, serving(path) as server:
        yield Victim(server, port, http, Control(directory / "control.sock"), nodes)


@pytest.fixture(scope="module")
def victim(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Victim]:
    with attacked(tmp_path_factory.mktemp("auto"), "auto") as running:
        yield running


def test_all_attacks_are_made() -> None:
    assert {kind for pair in PAIRS for kind in pair} == set(attacking.KINDS)


@pytest.mark.parametrize("kinds", PAIRS)
def test_a_hanging_node_leaves_under_attack(
    victim: Victim, kinds: tuple[str, str], tmp_path: Path
) -> None:
    leave_and_return(victim, kinds, tmp_path)


def test_a_hanging_node_leaves_under_attack_in_python(tmp_path: Path) -> None:
    """With the Python executor, DNS over TCP competes with publishing for the interpreter."""
    with attacked(tmp_path, "python") as victim:
        leave_and_return(victim, ("pipelined", "huge"), tmp_path)


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP])
def test_a_checker_that_dies_or_hangs_is_replaced(victim: Victim, number: int) -> None:
    """While the health-check process is replaced, DNS works and no node is marked down."""
    dig, page = Dig("127.0.0.1", victim.port), f"http://127.0.0.1:{victim.http}/healthz"
    event = {signal.SIGKILL: "checker_lost", signal.SIGSTOP: "checker_silent"}[number]

    def is_healthy() -> bool:
        assert dig.addresses("mx1.example.com") == ALL
        with suppress(HTTPError):
            return fetch(page) == "ok\n"
        return False

    wait_until(lambda: dig.addresses("mx1.example.com") == ALL, 40, "all nodes")
    [checker] = victim.server.children
    os.kill(checker, number)
    # Check the log, because /healthz may have recovered before the test polls it.
    victim.server.wait_for_output(f"event={event} pid={checker}")
    wait_until(is_healthy, 40, "another checker")
    assert checker not in victim.server.children
    victim.nodes["server2"].send(signal.SIGSTOP)
    left = ALL - {NODES["server2"]}
    wait_until(lambda: dig.addresses("mx1.example.com") == left, 40, "it checks")
    victim.nodes["server2"].send(signal.SIGCONT)


@contextmanager
def under_attack(victim: Victim, kinds: tuple[str, ...], directory: Path) -> Iterator[None]:
    """Attack in several ways while the block runs."""
    with ExitStack() as stack:
        attacks = []
        for kind in kinds:
            target = victim.http if kind == "pages" else victim.port
            command = [sys.executable, attacking.__file__, kind, str(target)]
            attacks.append(stack.enter_context(background(command, directory / f"{kind}.log")))
        for attack in attacks:
            attack.wait_for_output("attacking")
        yield
        assert [attack.process.poll() for attack in attacks] == [None] * len(attacks)


def leave_and_return(victim: Victim, kinds: tuple[str, ...], tmp_path: Path) -> None:
    """During an attack, hang and resume a node, and set overrides in the meantime."""
    dig, control, node = Dig("127.0.0.1", victim.port), victim.control, victim.nodes["server2"]
    wait_until(lambda: dig.addresses("mx1.example.com") == ALL, 40, "all nodes")
    with under_attack(victim, kinds, tmp_path):
        node.send(signal.SIGSTOP)
        try:
            left = ALL - {NODES["server2"]}
            wait_until(lambda: dig.addresses("mx1.example.com") == left, 40, "the node leaves")
            # An override is in effect as soon as its request returns.
            assert control.put("server3", "down")["changed"]
            assert dig.addresses("mx1.example.com") == {NODES["server1"]}
            control.put("server3", "auto")
        finally:
            node.send(signal.SIGCONT)
        wait_until(lambda: dig.addresses("mx1.example.com") == ALL, 40, "the node is back")
    wait_until(lambda: set(dig("+tcp", "mx1.example.com", check=False).values) == ALL, 40, "TCP")
