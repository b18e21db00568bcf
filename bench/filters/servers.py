"""The DNS servers. Each setup is an MX host with the node under test and two healthy nodes."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import yaml

from bench.failover.contestants import rrdns_command, write_gdnsd, write_powerdns
from bench.filters.programs import REAL_RECIPIENT, RRDNS_SOURCES, from_manual
from bench.filters.site import AGENT_MAX_AGE_SECONDS, Node
from bench.servers.rrdns import executable
from bench.servers.world import installed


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


def _write_rrdns(
    program: str,
    directory: Path,
    port: int,
    zone: Zone,
    *,
    source: str,
    recipient: str | None = None,
    samples: bool = False,
    agent: bool = False,
) -> list[str]:
    health: dict[str, Any] = {"source": {"ipv4": source}}
    if recipient is not None:
        health["transaction"] = {"recipient": recipient}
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
    hosts = {host: {"role": role} for host, role in roles.items()}
    return rrdns_command(program, directory, port, health=health, nodes=nodes, hosts=hosts)


def _samples(node: Node) -> list[str]:
    """Return the samples that the manual recommends for this kind of node."""
    if node.filters_after_queue:
        return []
    return ["gtube", "eicar"] if node.scans_viruses else ["gtube"]


def _rrdns(name: str, checks: str, **settings: Any) -> Server:
    return Server(name, checks, executable, partial(_write_rrdns, **settings))


def _connecting(
    name: str, checks: str, program: str, write_hosts: Callable[..., list[str]], **settings: Any
) -> Server:
    def write(program: str, directory: Path, port: int, zone: Zone) -> list[str]:
        healthy = [node.address for node in zone.healthy]
        hosts = {host: (node.address, *healthy) for host, node in zone.nodes.items()}
        return write_hosts(program, directory, port, hosts, **settings)

    return Server(name, checks, installed(program), write)


# Each rrdns has its own source address, so that it does not use up another's rate limit.
SERVERS = (
    _rrdns(
        "rrdns",
        "default: EHLO every 3 s, a transaction without a message every 30 s",
        source=RRDNS_SOURCES[0],
    ),
    _rrdns(
        "rrdns + recipient",
        "the same, with a real recipient instead of `postmaster`",
        source=RRDNS_SOURCES[1],
        recipient=REAL_RECIPIENT,
    ),
    _rrdns(
        "rrdns + samples",
        "the recipe: a test sender and recipient, GTUBE, EICAR and the control message",
        source=RRDNS_SOURCES[2],
        samples=True,
    ),
    _rrdns(
        "rrdns + samples + agent",
        f"also `rrdns-agent` on each node, with `--max-age {AGENT_MAX_AGE_SECONDS}` (default 900),"
        " and `--check check_clamd` behind an after-queue filter",
        source=RRDNS_SOURCES[3],
        samples=True,
        agent=True,
    ),
    _connecting(
        "gdnsd",
        "`tcp_connect` every 3 s",
        "gdnsd",
        write_gdnsd,
        thresholds=", interval => 3, timeout => 2,"
        " down_thresh => 2, ok_thresh => 1, up_thresh => 3",
    ),
    _connecting(
        "PowerDNS", "`ifportup` every second", "pdns_server", write_powerdns, interval_seconds=1
    ),
)
