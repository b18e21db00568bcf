"""The DNS servers. Each setup is an MX host with the node under test and two healthy nodes."""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from bench.failover.contestants import CONTESTANTS
from bench.filters.programs import from_manual
from bench.filters.site import Node


@dataclass(frozen=True, slots=True)
class Zone:
    """The nodes by host name. `transaction_seconds` replaces rrdns's default interval."""

    nodes: Mapping[str, Node]
    healthy: Sequence[Node]
    transaction_seconds: float | None


@dataclass(frozen=True, slots=True)
class Server:
    """A DNS server with its checks: `write` creates its files and returns its command line."""

    name: str
    checks: str
    find: Callable[[], str | None]
    write: Callable[[str, Path, int, Zone], list[str]]


class _Host(NamedTuple):
    """A host name in the form that the failover scenario's configurations expect."""

    value: str


def _write_rrdns(
    program: str, directory: Path, port: int, zone: Zone, *, source: str, samples: bool, agent: bool
) -> list[str]:
    health: dict[str, Any] = {"source": {"ipv4": source}}
    if samples:
        health |= yaml.safe_load(from_manual("/etc/rrdns/rrdns.yaml"))["health"]
    if agent:
        health["agent"] = {"port": 2599}
    if zone.transaction_seconds is not None:
        health.setdefault("transaction", {})["interval"] = f"{zone.transaction_seconds:g}s"

    def entry(node: Node, roles: Sequence[str]) -> dict[str, Any]:
        own = {"health": {"transaction": {"samples": _samples(node)}}} if samples else {}
        return dict.fromkeys(roles, node.address) | own

    roles = {host: f"role{number}" for number, host in enumerate(zone.nodes)}
    nodes = {host: entry(node, [roles[host]]) for host, node in zone.nodes.items()}
    for number, node in enumerate(zone.healthy, 1):
        nodes[f"healthy{number}"] = entry(node, list(roles.values()))
    configuration = {
        "server": {
            "listen": [f"127.0.0.1:{port}"],
            "http": None,
            "control": f"{directory}/rrdns.sock",
            "state_directory": None,
        },
        "health": health,
        "nodes": nodes,
        "zones": {
            "example.com": {
                "nameservers": {"ns1": ["127.0.0.1"]},
                "hosts": {host: {"role": role} for host, role in roles.items()},
            }
        },
    }
    (directory / "rrdns.yaml").write_text(yaml.safe_dump(configuration))
    return [program, "-m", "rrdns", "-c", str(directory / "rrdns.yaml"), "serve"]


def _samples(node: Node) -> list[str]:
    """Return the samples that the manual recommends for this kind of node."""
    if node.filters_after_queue:
        return []
    return ["gtube", "eicar"] if node.scans_viruses else ["gtube"]


def _rrdns(name: str, checks: str, **settings: Any) -> Server:
    return Server(name, checks, lambda: sys.executable, partial(_write_rrdns, **settings))


def _from_failover(name: str, checks: str, contestant_name: str) -> Server:
    (contestant,) = (one for one in CONTESTANTS if one.name == contestant_name)

    def write(program: str, directory: Path, port: int, zone: Zone) -> list[str]:
        healthy = [node.address for node in zone.healthy]
        hosts = {_Host(host): (node.address, *healthy) for host, node in zone.nodes.items()}
        return contestant.write(program, directory, port, hosts)

    return Server(name, checks, contestant.find, write)


# Each rrdns has its own source address, so that it does not use up another's rate limit.
SERVERS = (
    _rrdns(
        "rrdns",
        "default: EHLO every 3 s, MAIL FROM every 30 s",
        source="198.51.100.1",
        samples=False,
        agent=False,
    ),
    _rrdns(
        "rrdns + samples",
        "also a test recipient, GTUBE and EICAR",
        source="198.51.100.2",
        samples=True,
        agent=False,
    ),
    _rrdns(
        "rrdns + samples + agent",
        "also `rrdns-agent` on each node",
        source="198.51.100.3",
        samples=True,
        agent=True,
    ),
    _from_failover("gdnsd", "`tcp_connect` every 3 s", "gdnsd, 3 s"),
    _from_failover("PowerDNS", "`ifportup` every second", "PowerDNS, 1 s"),
)
