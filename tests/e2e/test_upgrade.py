"""A package upgrade under a running server never leaves that server without health checks."""

import shutil
import sys
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path

import pytest
from support.machines.building import run, service_python
from support.machines.debian import put
from support.machines.programs import require_program
from support.machines.systemd import Machine, systemd_machine
from support.servers.serving import start_node
from support.waiting import wait_until
from support.wire.asking import Dig

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

ROOT = Path(__file__).parents[2]
PYTHON = f"python{sys.version_info.major}.{sys.version_info.minor}"
ENVIRONMENT = "usr/lib/rrdns/.venv"
LIBRARIES = ("click", "dns", "dnslib", "h11", "idna", "prometheus_client", "rich", "yaml")
CONTROL = "Package: rrdns\nArchitecture: all\nMaintainer: none\nDescription: a test\n"
CONFIGURATION = """\
server: {listen: "127.0.0.1:53"}
health: {port: 2525, interval: 1s}
nodes: {server1: {primary: 127.0.0.11}, server2: {primary: 127.0.0.12}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53}
    hosts: {mx1: {role: primary}}
"""


def build(directory: Path, version: int, source: Path = ROOT, *, checker: bool = True) -> Path:
    """Return a small package with the real maintainer scripts and unit of a source tree."""
    tree = directory / f"rrdns-{version}"
    environment = tree / ENVIRONMENT
    run(service_python(), "-m", "venv", "--without-pip", str(environment))
    packages = environment / "lib" / PYTHON / "site-packages"
    for package in (source / "rrdns", *(Path(find_spec(name).origin).parent for name in LIBRARIES)):
        shutil.copytree(package, packages / package.name, ignore=shutil.ignore_patterns("*.c"))
    if not checker:
        (packages / "rrdns/prober/checker.py").unlink()
    unit = (source / "systemd/rrdns.service").read_text().replace("/opt/rrdns", "/usr/lib/rrdns")
    program = f"#!/{ENVIRONMENT}/bin/python3\nfrom rrdns.__main__ import main\nexit(main())\n"
    files = {
        f"{ENVIRONMENT}/bin/rrdns": program,
        "usr/bin/rrdns": program,
        "usr/lib/rrdns/add-user": (ROOT / "deploy/debian/add-user").read_text(),
        "usr/lib/systemd/system/rrdns.service": unit,
        "DEBIAN/control": f"{CONTROL}Version: {version}\n",
        **{
            f"DEBIAN/{one.name}": one.read_text() for one in source.glob("deploy/debian/p[ro][es]*")
        },
    }
    for name, text in files.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)
        (tree / name).chmod(0o644 if name.endswith((".service", "control")) else 0o755)
    run("chmod", "-R", "go=rX", str(tree))
    run("dpkg-deb", "--root-owner-group", "-Znone", "--build", str(tree), f"{tree}.deb")
    return Path(f"{tree}.deb")


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Machine]:
    """A machine with systemd, on which the first version is installed and configured."""
    require_program("dpkg-deb")
    with systemd_machine(tmp_path, Path("/")) as machine:
        machine.run("rm", "--force", "/usr/sbin/policy-rc.d")
        put(machine, build(tmp_path, 1))
        machine.path("/etc/rrdns").mkdir(exist_ok=True)
        machine.path("/etc/rrdns/rrdns.yaml").write_text(CONFIGURATION)
        yield machine


def main_pid(machine: Machine) -> str:
    return machine.run("systemctl", "show", "--property=MainPID", "--value", "rrdns").strip()


def test_the_old_server_keeps_checking_if_the_new_version_refuses_the_configuration(
    machine: Machine, tmp_path: Path
) -> None:
    machine.run("systemctl", "start", "rrdns.service")
    pid, config = main_pid(machine), machine.path("/etc/rrdns/rrdns.yaml")
    config.write_text(f"colour: red\n{CONFIGURATION}")
    # The old server could not start its health-check process from these packages' files. It is
    # still running at the second upgrade.
    for version in (2, 3):
        put(machine, build(tmp_path, version, checker=False))
    assert main_pid(machine) == pid

    (checker,) = machine.run("sh", "-c", f"cat /proc/{pid}/task/*/children").split()
    machine.run("sh", "-c", f"kill -KILL {checker}")
    dig = Dig("127.0.0.1", prefix=machine.command())
    network = ["nsenter", f"--target={machine.init}", "--net"]
    node = start_node(["127.0.0.12:2525"], tmp_path / "node.log", network)
    try:
        wait_until(lambda: dig.addresses("mx1.example.com") == {"127.0.0.12"}, 60, "a node is up")
        assert "server2" in machine.run("sh", "-c", "rrdns status || true")

        config.write_text(CONFIGURATION)
        put(machine, build(tmp_path, 4))
        assert main_pid(machine) != pid
        assert dig.addresses("mx1.example.com") == {"127.0.0.12"}
    finally:
        node.kill()
    assert machine.run("ls", "-A", "/usr/lib/rrdns").split() == [".venv", "add-user"]
    assert "Traceback" not in machine.run("journalctl", "--unit=rrdns.service")


def test_the_upgrade_is_refused_under_a_server_that_cannot_keep_its_files(
    machine: Machine, tmp_path: Path
) -> None:
    # preinst cannot preserve the old files for a unit that has no mount namespace of its own.
    machine.run("systemd-run", "--unit=plain", "--service-type=notify", "/usr/bin/rrdns", "serve")
    machine.path("/root/new.deb").write_bytes(build(tmp_path, 2, checker=False).read_bytes())

    assert "Stop the server" in machine.run("dpkg", "--install", "/root/new.deb", good=False)
    assert machine.run("dpkg-query", "--show", "rrdns").split() == ["rrdns", "1"]
    assert machine.run("systemctl", "is-active", "plain").strip() == "active"
