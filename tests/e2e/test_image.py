"""Builds the Dockerfile, and runs the image as its opening comment describes."""

import os
import re
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.machines.images import Buildah
from support.machines.netns import namespace
from support.machines.processes import background
from support.machines.programs import require_namespaces, require_program
from support.servers.serving import nodes_at, start_node
from support.waiting import wait_until
from support.wire.asking import Dig

from rrdns import __version__
from tools.fences import commands, fences

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

ROOT = Path(__file__).parents[2]
IMAGE, BASE = "localhost/rrdns", "localhost/base"
NODES = {"server1": "192.0.2.11", "server2": "192.0.2.21"}
MONITORING = "10.0.0.53"
CONFIGURATION = """\
health: {interval: 1s, helo: ns1.example.com}
nodes:
  server1: {primary: 192.0.2.11}
  server2: {primary: 192.0.2.21}
zones:
  example.com:
    nameservers: {ns1: [198.51.100.53], ns2: [203.0.113.53]}
    hosts:
      mx1: {role: primary}
profiles:
  default:
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: ["10 mx1.example.com."]
domains:
  - {profile: default, names: [customer.test]}
"""


@pytest.fixture
def buildah(tmp_path: Path) -> Iterator[Buildah]:
    """A buildah whose store has the image of the Dockerfile."""
    require_namespaces()
    require_program("dig")
    store = tmp_path / "store"
    buildah = Buildah(store)
    try:
        buildah.make_base(BASE)
        buildah.build(ROOT, IMAGE, IMAGE=BASE, BUILD_IMAGE=BASE)
        yield buildah
    finally:
        # pytest keeps the directories of the last runs, and this one takes gigabytes.
        shutil.rmtree(store, ignore_errors=True)


def process_of(user: int, ancestor: int) -> int:
    """Return the first descendant of a process that runs the server as the given user."""
    waiting = [ancestor]
    for pid in waiting:
        process = Path("/proc", str(pid))
        is_server = (process / "cmdline").read_bytes().startswith(b"/opt/rrdns/bin/python")
        if is_server and f"\nUid:\t{user}\t{user}\t" in (process / "status").read_text():
            return pid
        for task in (process / "task").iterdir():
            waiting += map(int, (task / "children").read_text().split())
    raise AssertionError(f"no server runs as user {user}")


def documented_health_check() -> list[str]:
    """Return the manual's `--health-cmd`, which Docker runs with a shell."""
    lines = (line for each in fences(ROOT / "docs/install.md") for line in commands(each))
    (words,) = (shlex.split(line) for line in lines if "--health-cmd" in line)
    return ["/bin/sh", "-c", words[words.index("--health-cmd") + 1]]


def test_the_image_answers_fails_over_and_keeps_its_state(buildah: Buildah, tmp_path: Path) -> None:
    etc = tmp_path / "etc"
    etc.mkdir()
    (etc / "rrdns.yaml").write_text(CONFIGURATION)
    settings = buildah.settings(IMAGE)
    container = buildah("from", "--pull-never", IMAGE)
    inside = buildah.run_command(container, f"--volume={etc}:/etc/rrdns:ro")
    endpoints = {name: [f"{address}:25"] for name, address in NODES.items()}
    with (
        namespace(*NODES.values(), MONITORING) as network,
        nodes_at(endpoints, tmp_path, network.command()) as nodes,
    ):
        # The namespace stands for the host's network.
        network.run("sysctl", "--write", "net.ipv4.ip_unprivileged_port_start=53")
        serve = network.command(*inside, *settings["Entrypoint"], *settings["Cmd"])
        dig = Dig("127.0.0.1", prefix=network.command())

        def wait_for_answer(*names: str) -> None:
            expected = {NODES[name] for name in names}
            wait_until(lambda: dig.addresses("mx1.example.com") == expected, 90, f"mx1 {names}")
            assert set(dig("mx1.example.com", "A", "+tcp").values) == expected

        version = network.run(*inside, "rrdns", "--version")
        assert version.startswith(f"rrdns {__version__}")
        assert version.endswith("(executor native)\n")
        # The extras are installed, and the compiler was left in the build stage.
        network.run(*inside, "python", "-c", "import aetcd, apprise, psycopg, pymysql, sqlalchemy")
        network.run(*inside, "sh", "-c", "! command -v gcc")
        assert network.run(*inside, "id", "-g", "rrdns") == "10053\n"
        imports = network.run(*inside, "sh", "-c", "python -v -c 'import urllib.request' 2>&1")
        assert re.search(r"code object from '.*/urllib/__pycache__/request", imports)

        with background(serve, tmp_path / "first.log") as engine:
            engine.wait_for_output("ready listen=")
            assert dig("customer.test", "MX").values == ["10 mx1.example.com."]
            wait_for_answer("server1", "server2")
            kind, *health_check = settings["Healthcheck"]["Test"]
            assert kind == "CMD"
            network.run(*inside, *health_check)

            nodes["server2"].kill()
            wait_for_answer("server1")
            nodes["server2"] = start_node(
                endpoints["server2"], tmp_path / "restarted.log", network.command()
            )
            wait_for_answer("server1", "server2")
            network.run(*inside, "rrdns", "node", "down", "server1")
            wait_for_answer("server2")

            os.kill(process_of(10053, engine.pid), signal.Signals[settings["StopSignal"]])
            assert engine.wait(90) == 0
            assert "Traceback" not in engine.output

        def passes(check: list[str]) -> bool:
            command = network.command(*inside, *check)
            return subprocess.run(command, capture_output=True, timeout=90).returncode == 0

        # The second start serves HTTP on another address, which needs another health check.
        (etc / "rrdns.yaml").write_text(f'server: {{http: "{MONITORING}:9353"}}\n{CONFIGURATION}')
        assert not passes(documented_health_check())
        with background(serve, tmp_path / "second.log") as engine:
            engine.wait_for_output("ready listen=")
            assert dig.addresses("mx1.example.com") == {NODES["server2"]}
            assert not passes(health_check)
            assert passes(documented_health_check())
