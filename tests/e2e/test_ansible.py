"""The Ansible recipe of docs/api.md works as printed, with real Ansible and the shipped unit."""

import re
import sysconfig
from collections.abc import Iterator
from pathlib import Path
from textwrap import indent
from typing import NamedTuple

import pytest
from support.machines.building import service_python
from support.machines.systemd import Machine, systemd_machine
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.asking import Dig

from tools.fences import ROOT, manual

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

# The unit hides /home and /tmp, where this project may be.
MOUNTS = {"/opt/test/source": ROOT, "/opt/test/libraries": Path(sysconfig.get_path("purelib"))}
ENVIRONMENT = "/opt/rrdns/.venv"
INSTALL = f"""\
"$1" -m venv --clear --without-pip {ENVIRONMENT}
cd {ENVIRONMENT}/lib/*/site-packages
printf '%s\\n' {" ".join(MOUNTS)} >test.pth
cd {ENVIRONMENT}/bin
printf '%s\\n' "#!$PWD/python" 'from rrdns.__main__ import main' 'exit(main())' >rrdns
chmod 755 rrdns
ln -sf "$PWD/rrdns" /usr/bin/rrdns
cp /opt/test/source/systemd/rrdns.service /etc/systemd/system
systemctl daemon-reload
rm -rf /etc/rrdns
mkdir /etc/rrdns /run/play
"""
PLAY = "- hosts: localhost\n  connection: local\n  gather_facts: false\n  tasks:\n"
INSTALL_TASK, START_TASK, RELOAD_TASK = "Configure rrdns", "Start rrdns", "Reload rrdns"
# The nodes come last, so that a template that is cut among them is still valid.
TEMPLATE = """\
server: {listen: "127.0.0.1:53"}
health: {check: none}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary, max_answers: 12}, mx2: {role: primary}}
profiles:
  default:
    nameservers: [ns1.example.com, ns2.example.com]
    mx: [10 mx1.example.com, 20 mx2.example.com]
domains:
  - command: {run: [/bin/cat, /etc/rrdns/billing.txt]}
  - file: domains.txt
  - names:
{% for number in range(100) %}
      - named{{ number }}.test
{% endfor %}
nodes:
""" + "".join(f"  filter{number}: 192.0.2.{number}\n" for number in range(1, 13))
FOUR_NODES = TEMPLATE.partition("  filter5:")[0]
TEN_NAMES = TEMPLATE.replace("range(100)", "range(10)")
ACCEPT = ("-e", "accept=--accept")


class Outcome(NamedTuple):
    """The tasks that Ansible reported as changed and as failed, and its whole output."""

    changed: list[str]
    failed: list[str]
    output: str


class Server:
    """A machine on which rrdns is installed, but neither configured nor started."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.file = machine.path("/etc/rrdns/rrdns.yaml")
        self._dig = Dig("127.0.0.1", prefix=machine.command())
        machine.run("sh", "-ec", INSTALL, "sh", service_python())
        recipe = manual("api.md", f"- name: {INSTALL_TASK}")
        machine.path("/run/play/play.yaml").write_text(PLAY + indent(recipe, "    "))
        self.write_list("billing", 100)
        self.write_list("domains", 100)

    def write_list(self, name: str, count: int) -> None:
        path = self.machine.path(f"/etc/rrdns/{name}.txt")
        path.write_text("".join(f"{name}{number}.test\n" for number in range(count)))
        path.chmod(0o644)

    def play(self, template: str, *options: str) -> Outcome:
        self.machine.path("/run/play/rrdns.yaml.j2").write_text(template)
        output = self.machine.run(
            *("env", "LC_ALL=C.UTF-8", "PYTHONPYCACHEPREFIX=/run/play/bytecode"),
            *(f"{ENVIRONMENT}/bin/python", "-m", "ansible", "playbook", "/run/play/play.yaml"),
            *options,
            good=False,
        )
        assert "PLAY RECAP" in output, output
        results = re.findall(r"(?ms)^TASK \[(.*?)\].*?^(\w+): \[localhost\]", output)
        return Outcome(
            changed=[task for task, result in results if result == "changed"],
            failed=[task for task, result in results if result == "fatal"],
            output=output,
        )

    def nodes(self) -> int:
        return len(self._dig("mx1.example.com", "A").values)

    def serves(self, domain: str) -> bool:
        return bool(self._dig(domain, "MX").values)


@pytest.fixture
def new_server(tmp_path: Path) -> Iterator[Server]:
    with systemd_machine(tmp_path, mounts=MOUNTS) as machine:
        yield Server(machine)


@pytest.fixture
def server(new_server: Server) -> Server:
    """A server that the play has set up, and that has saved what it accepted."""
    first = new_server.play(TEMPLATE)
    assert (first.changed[:2], first.failed) == ([INSTALL_TASK, START_TASK], []), first.output
    wait_until(lambda: new_server.serves("billing99.test"), DEADLINE_SECONDS, "the fetched list")
    saved = new_server.machine.path("/var/lib/private/rrdns/accepted.json")
    wait_until(saved.exists, DEADLINE_SECONDS, "the saved configuration")
    return new_server


def test_a_new_server_is_set_up_and_a_second_run_changes_nothing(server: Server) -> None:
    assert server.nodes() == 12
    assert server.serves("named99.test")
    second = server.play(TEMPLATE)
    assert (second.changed, second.failed) == ([], []), second.output


def test_a_cut_template_is_not_installed(server: Server) -> None:
    installed = server.file.read_text()
    for cut, options, reason in [
        (FOUR_NODES, (), "--accept"),
        (TEMPLATE.partition("nodes:")[0], ACCEPT, "nodes"),
    ]:
        stopped = server.play(cut, *options)
        assert (stopped.changed, stopped.failed) == ([], [INSTALL_TASK]), stopped.output
        assert reason in stopped.output
        assert (server.file.read_text(), server.nodes()) == (installed, 12)


def test_check_mode_does_not_validate(server: Server) -> None:
    checked = server.play(FOUR_NODES, "--check")
    assert (checked.changed, checked.failed) == ([INSTALL_TASK], []), checked.output
    assert server.nodes() == 12


def test_an_intended_removal_of_nodes_needs_accept_once(server: Server) -> None:
    applied = server.play(FOUR_NODES, *ACCEPT)
    assert (applied.changed, applied.failed) == ([INSTALL_TASK, RELOAD_TASK], []), applied.output
    assert server.nodes() == 4
    again = server.play(FOUR_NODES)
    assert (again.changed, again.failed) == ([], []), again.output


def test_an_intended_removal_of_domains_also_needs_a_reload_by_hand(server: Server) -> None:
    assert server.play(TEN_NAMES).failed == [INSTALL_TASK]
    refused = server.play(TEN_NAMES, *ACCEPT)
    assert (refused.changed, refused.failed) == ([INSTALL_TASK], [RELOAD_TASK]), refused.output
    assert "reload --accept" in refused.output
    assert server.serves("named99.test")
    server.machine.run("rrdns", "reload", "--accept")
    assert not server.serves("named99.test")
    again = server.play(TEN_NAMES)
    assert (again.changed, again.failed) == ([], []), again.output


@pytest.mark.parametrize(
    ("name", "failed"), [("billing", []), ("domains", [RELOAD_TASK])], ids=["command", "file"]
)
def test_the_play_never_applies_a_held_back_list(
    server: Server, name: str, failed: list[str]
) -> None:
    server.write_list(name, 10)
    server.machine.run("rrdns", "reload", good=False)
    wait_until(
        lambda: "held back" in server.machine.run("rrdns", "status", good=False),
        DEADLINE_SECONDS,
        "the list is held back",
    )
    played = server.play(FOUR_NODES, *ACCEPT)
    assert played.failed == failed, played.output
    assert server.nodes() == 4
    assert server.serves(f"{name}99.test")
