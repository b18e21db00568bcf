"""A server that was brought up to date as docs/operations.md says gives the current answers."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.machines.clock import Clock
from support.machines.hosts import Host, install_programs
from support.machines.programs import require_program
from support.machines.segment import segment
from support.servers.forking import RRDNS
from support.waiting import wait_until

from tools.fences import manual

STOP = "systemctl stop rrdns.socket rrdns.service"
BACKUP = "/root/rrdns-backup.tar.gz"
# More domains than a start or a reload may lose without the operator's approval.
FORMER = [f"former{number}.test" for number in range(30)]
ZONE = """\
$ORIGIN shop.test.
@ 300 SOA ns1.example.com. root 1 7200 900 604800 300
@ 300 NS ns1.example.com.
www 300 A 203.0.113.80
"""


@pytest.fixture
def hosts(tmp_path: Path) -> Iterator[list[Host]]:
    require_program("dig")
    install_programs(tmp_path, RRDNS)
    clock = Clock(tmp_path)
    with ExitStack() as stack:
        networks = stack.enter_context(
            segment({"ns1": ["198.51.100.1/24"], "ns3": ["198.51.100.3/24"]})
        )
        made = []
        for name, network in networks.items():
            made.append(Host(tmp_path, name, network, clock))
            stack.callback(made[-1].kill)
        yield made


def configure(host: Host, node: str, *domains: str) -> None:
    names = ["ns1.example.com", "ns3.example.com"]
    config = {
        "health": {"check": "none"},
        "nodes": {"filter1": node},
        "delegated": {"nameservers": names, "hosts": ["mx1.example.com"]},
        "profiles": {"default": {"nameservers": names, "mx": ["10 mx1.example.com"]}},
        "domains": [{"names": domains}, {"zone_files": "*.zone"}],
    }
    (host.etc / "rrdns.yaml").write_text(json.dumps(config))


def start_with_old_data(host: Host) -> None:
    configure(host, "192.0.2.11", *FORMER)
    (host.etc / "shop.test.zone").write_text(ZONE)
    host.run(manual("operations.md", "systemctl enable"))
    wait_until(host.path("/var/lib/rrdns/accepted.json").exists, 60, "the accepted configuration")


def answers(host: Host) -> list[str]:
    questions = f"mx1.example.com A new.test MX {FORMER[0]} MX www.shop.test A"
    return host.run(f"dig @127.0.0.1 +short {questions}").splitlines()


@pytest.mark.parametrize("past", ["is new", "was off", "was restored"])
def test_an_updated_server_starts_with_the_copied_configuration(
    hosts: list[Host], past: str
) -> None:
    source, target = hosts
    start_with_old_data(source)
    if past == "was off":
        start_with_old_data(target)
        target.run(STOP)
    elif past == "was restored":
        start_with_old_data(target)
        target.run(manual("operations.md", "cd /\ntar -c"))
        backup = target.path(BACKUP).read_bytes()
        target.reinstall()
        target.path(BACKUP).write_bytes(backup)
        target.run(manual("operations.md", "tar -x"))

    configure(source, "192.0.2.12", "new.test")
    # A new server can get the last good version of this zone only with the accepted configuration.
    (source.etc / "shop.test.zone").write_text(ZONE.replace("203.0.113.80", "no-address"))
    source.run("rrdns reload --accept", check=False)
    current = ["192.0.2.12", "10 mx1.example.com.", "203.0.113.80"]
    assert answers(source) == current

    source.run(
        manual("operations.md", "server=")
        + manual("operations.md", 'ssh "$server" systemctl enable')
    )
    assert answers(target) == current
