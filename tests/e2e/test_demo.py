"""`make run` starts the demo, and the README shows its real output."""

import json
import os
import re
import signal
import socket
from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import NamedTuple

import pytest
from support.machines.gvisor import is_gvisor, skip_in_gvisor
from support.machines.netns import Namespace, namespace
from support.machines.processes import Background, background
from support.machines.programs import missing, require_program
from support.servers.control import Control
from support.servers.failover import assert_no_slower_than_defaults
from support.servers.serving import rrdns
from support.waiting import wait_until
from support.wire.asking import Dig

from tools.fences import commands, console, fences

ROOT = Path(__file__).parents[2]
PRIMARIES = {"127.0.1.1", "127.0.1.2", "127.0.1.3"}
SECONDARIES = {"127.0.2.1", "127.0.2.2", "127.0.2.3"}


class Demo(NamedTuple):
    """A running demo: its namespace, its process, and its nodes' process IDs by name."""

    inside: Namespace
    program: Background
    nodes: dict[str, int]


class OwnNetwork(Namespace):
    """The network namespace in which the tests themselves run."""

    def command(self, *words: str) -> list[str]:
        return list(words)


def demo_network() -> AbstractContextManager[Namespace]:
    """Return a new namespace or, since gVisor may be unable to make one, the sandbox's own."""
    if not is_gvisor():
        return namespace()
    for address, port in (("127.0.0.1", 5300), ("127.0.0.1", 9353), ("127.0.1.1", 2525)):
        try:
            socket.create_server((address, port)).close()
        except OSError:
            skip_in_gvisor(f"network namespaces, and the demo's port {port} is in use")
    return nullcontext(OwnNetwork("sandbox"))


def send(option: str, pid: int) -> None:
    """Do what `kill OPTION PID` does in a shell; small containers lack the program `kill`."""
    os.kill(pid, signal.Signals[option.replace("-", "SIG")])


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    """`make run` in a network where its fixed ports are free; the last test stops it."""
    make = require_program("make")
    if not (ROOT / ".venv/bin/rrdns").exists():
        missing("`make run` is not set up: run `make setup`")
    # The namespace cannot reach the package index, so tell make that the installation is up to
    # date.
    command = [make, "--directory", str(ROOT), "--old-file=.venv/.runs", "run"]
    with demo_network() as inside:
        program = Background(inside.command(*command), tmp_path_factory.mktemp("demo") / "demo.log")
        try:
            text = program.wait_for_output("Ctrl-C")
            nodes = {
                name: int(pid)
                for name, pid in re.findall(r"^ +(\w+) .*kill -USR1 (\d+)", text, re.MULTILINE)
            }
            yield Demo(inside, program, nodes)
        finally:
            program.kill()


def _assert_each_query_rotates(dig: Dig) -> None:
    orders = [list(dig("mx1.example.com", "A").values) for _ in range(20)]
    assert len(orders[0]) == 3
    assert orders[1:] == [[*rest, first] for first, *rest in orders[:-1]]


def test_each_query_shows_the_next_order(demo: Demo) -> None:
    _assert_each_query_rotates(Dig("127.0.0.1", 5300, demo.inside.command()))


def test_stopping_a_demo_node_changes_the_answers(demo: Demo) -> None:
    dig = Dig("127.0.0.1", 5300, demo.inside.command())
    assert dig.addresses("mx1.example.com") == PRIMARIES
    for host in ("mx2", "mx3", "mx4"):
        assert dig.addresses(f"{host}.example.com") == SECONDARIES
    assert len(dig("customer.test", "MX").values) == 4

    node = demo.nodes["server1"]
    send("-USR1", node)
    wait_until(
        lambda: (
            dig.addresses("mx1.example.com") == PRIMARIES - {"127.0.1.1"}
            and dig.addresses("mx2.example.com") == SECONDARIES - {"127.0.2.1"}
        ),
        60,
        "a stopped node leaves the answers",
    )
    send("-USR2", node)
    wait_until(lambda: dig.addresses("mx1.example.com") == PRIMARIES, 60, "the node comes back")
    path = Path(re.search(r"-c (\S+)", demo.program.output)[1])
    assert_no_slower_than_defaults(Control(path.with_name("control.sock")))


@pytest.mark.parametrize(("option", "reason"), [("-ALRM", "refuses_mail"), ("-URG", "unfiltered")])
def test_breaking_a_demo_filter_changes_the_answers(demo: Demo, option: str, reason: str) -> None:
    dig = Dig("127.0.0.1", 5300, demo.inside.command())
    node = demo.nodes["server1"]
    assert f"kill {option} {node} " in demo.program.output

    def rotation() -> set[str]:
        return dig.addresses("mx1.example.com") | dig.addresses("mx2.example.com")

    everything = PRIMARIES | SECONDARIES
    wait_until(lambda: rotation() == everything, 60, "all nodes are in rotation")
    send(option, node)
    wait_until(lambda: everything - rotation() == {"127.0.1.1", "127.0.2.1"}, 60, "its removal")
    demo.program.wait_for_output(reason)
    send("-USR2", node)
    wait_until(lambda: rotation() == everything, 60, "its return")


def test_the_demos_configuration_serves_the_other_verbs(demo: Demo) -> None:
    match = re.search(r"-c (\S+)", demo.program.output)
    assert match is not None

    def run(*words: str) -> str:
        done = rrdns(*words, "-c", match[1], prefix=demo.inside.command())
        assert done.returncode == 0, done.stderr + done.stdout
        return done.stdout

    status = json.loads(run("status", "--json"))
    assert status["ready"]
    assert {node["state"] for node in status["nodes"]} == {"up"}
    assert "server1" in run("probe", "server1")
    assert "customer.test" in run("records", "customer.test")
    assert "127.0.1.1" in run("explain", "--offline", "mx1.example.com", "A")
    assert run("reload")


def _prints(demo: Demo, command: str, shown: list[str]) -> bool:
    """Return whether a command prints these lines in this order; the README has no tabs."""
    printed = demo.inside.run("sh", "-c", command).splitlines()
    return [line.split() for line in printed] == [line.split() for line in shown]


def test_the_readme_commands_print_the_documented_output(demo: Demo) -> None:
    blocks = (each for each in fences(ROOT / "README.md") if each.language == "console")
    (mx, first, second), ((kill, _), failover, metric) = (console(each.text) for each in blocks)
    assert _prints(demo, *mx)

    assert first[1] != second[1]
    assert sorted(first[1]) == sorted(second[1])
    # The rotation may be at any position, so repeat the first query until it is at the README's.
    wait_until(lambda: _prints(demo, *first) and _prints(demo, *second), 60, "the two answers")

    assert _prints(demo, metric[0], [line.replace("} 0.0", "} 1.0") for line in metric[1]])
    assert not _prints(demo, *metric)
    # The README's process ID is an example; the comment names the node.
    option, node = re.fullmatch(r"kill (-\w+) \d+ +# stop (\w+),.*", kill).groups()
    send(option, demo.nodes[node])
    wait_until(lambda: _prints(demo, *failover), 60, "the answer without the node")
    wait_until(lambda: _prints(demo, *metric), 60, "the changed metric")


def test_the_readme_configuration_is_served_by_its_commands(tmp_path: Path) -> None:
    if not (ROOT / ".venv/bin/rrdns").exists():
        missing("`make run` is not set up: run `make setup`")
    *_, example, shell = fences(ROOT / "README.md")
    (tmp_path / "my.yaml").write_text(example.text)
    (tmp_path / ".venv").symlink_to(ROOT / ".venv")
    check, serve = (["env", "-C", str(tmp_path), *line.split()] for line in commands(shell))
    with namespace() as inside:
        assert "valid: 1 zone, 4 hosts, 3 nodes, 1 domain" in inside.run(*check)
        with background(inside.command(*serve), tmp_path / "log") as server:
            server.wait_for_output("ready listen=")
            dig = Dig("127.0.0.1", 5300, inside.command())
            exchanges = [value.split()[1] for value in dig("customer.test", "MX").values]
            assert [len(dig.addresses(name)) for name in exchanges] == [3, 3, 3, 3]
            _assert_each_query_rotates(dig)


def test_ctrl_c_ends_the_demo_and_all_of_it(demo: Demo) -> None:
    send("-INT", -demo.program.pid)
    demo.program.wait()
    wait_until(
        lambda: not any(Path(f"/proc/{pid}").exists() for pid in demo.nodes.values()),
        60,
        "the nodes end with the demo",
    )
    assert "Traceback" not in demo.program.output
