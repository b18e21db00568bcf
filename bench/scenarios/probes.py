"""Measures health checks of thousands of addresses: CPU cost, punctuality and DNS latency."""

import ipaddress
import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from pathlib import Path
from statistics import median

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES, Answered
from bench.loads.smtp import read_log, serving
from bench.measure.control import ask
from bench.measure.cpu import resident_bytes, spent, usage
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Running, free_port, started, workplace
from bench.report.tables import Section, figure_table, p99_us, with_spread
from bench.servers.rrdns import variant

TARGETS = 5_000
INTERVAL_SECONDS = 5
WINDOW_INTERVALS = 6
_POOL = 20  # nodes behind each host
_FIRST = int(ipaddress.IPv4Address("127.16.0.1"))
_TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
_POLL_SECONDS = 0.25
_SCRAPES = 5
_KEPT_SECONDS = 1.5  # after this time, the server's cached copy of /metrics has expired
_SUBJECT, _WITHOUT = "with", "without"


@dataclass(frozen=True, slots=True)
class Probing:
    """A server's resource usage during health checks; `starts` has each target's check times."""

    seconds: float
    cpu_seconds: float
    sockets: int
    resident: int
    starts: Mapping[int, Sequence[float]]

    @property
    def probes(self) -> int:
        """The number of health checks that started."""
        return sum(len(times) for times in self.starts.values())


def thousands_of_targets(options: Options) -> list[Section]:
    """Let rrdns check SMTP servers on loopback, first without and then with DNS load."""
    count = options.size(TARGETS, 200)
    interval = options.size(INTERVAL_SECONDS, 1)
    port = free_port()
    hosts, nodes = hosts_and_nodes(count)
    servers = [
        variant(name, options.executor, answers=False, health=health, nodes=nodes, hosts=hosts)
        for name, health in (
            (_SUBJECT, f"check: ehlo, port: {port}, interval: {interval}"),
            (_WITHOUT, "check: none"),
        )
    ]
    with workplace() as directory:
        log = directory / "connections"
        with serving(options.smtp, port, log=log), started(servers) as up:
            time.sleep(2 * interval)  # skip the first two rounds of checks
            probing = _watch(up[0], log, options.size(WINDOW_INTERVALS, 2) * interval)
            scrape = _scrape(up[0], options.size(_SCRAPES, 1))
            messages = write_messages(directory, QUERIES[-1:])
            latency = _latency(options, up, messages)
    return [_section(options, count, interval, probing, scrape, latency)]


def hosts_and_nodes(count: int) -> tuple[str, str]:
    """Return the YAML lines for the hosts and the nodes of `count` addresses."""
    pools = [f"pool{number}" for number in range(1, -(-count // _POOL))]
    hosts = "".join(f"      {pool}: {{role: primary, pool: {pool}}}\n" for pool in pools)
    nodes = []
    for number in range(count):
        pool = ["default", *pools][number // _POOL]
        address = ipaddress.IPv4Address(_FIRST + number)
        # mx2 to mx4 need a node with the role `secondary`, so the first node has both roles.
        role = f"primary: {address}" + (f", secondary: {address}" if number == 0 else "")
        nodes.append(f"  node{number}: {{{role}, pool: {pool}}}\n")
    return hosts, "".join(nodes)


def intervals(starts: Mapping[int, Sequence[float]]) -> list[float]:
    """Return the intervals between consecutive checks of each target, in ascending order."""
    return sorted(
        after - before for times in starts.values() for before, after in pairwise(sorted(times))
    )


def _watch(server: Running, log: Path, seconds: float) -> Probing:
    before, began = usage(server.pid), time.monotonic()
    most = 0
    while time.monotonic() < began + seconds:
        most = max(most, len(os.listdir(f"/proc/{server.pid}/fd")))  # noqa: PTH208
        time.sleep(_POLL_SECONDS)
    ended = time.monotonic()
    taken = spent(before, usage(server.pid), _TICKS_PER_SECOND)
    starts: dict[int, list[float]] = {}
    for at, address in read_log(log.read_bytes()):
        if began <= at < ended:
            starts.setdefault(address, []).append(at)
    return Probing(ended - began, taken, most, resident_bytes(server.pid), starts)


def _scrape(server: Running, count: int) -> float:
    """Return the median time to fetch /metrics, in seconds."""
    found = []
    for _ in range(count):
        time.sleep(_KEPT_SECONDS)
        began = time.monotonic()
        ask(server.directory / "rrdns.sock", "GET", "/metrics")
        found.append(time.monotonic() - began)
    return median(found)


def _latency(
    options: Options, servers: Sequence[Running], messages: Path
) -> dict[str, list[Answered]]:
    stream = Stream(options.seconds, options.clients, rate=float(options.rate))
    load = partial(client.drive, stream, options.client, messages)
    found: dict[str, list[Answered]] = {one.name: [] for one in servers}
    for one in in_turn(servers, options.rounds):
        found[one.name].append(load(one.port))
    return found


def _section(
    options: Options,
    count: int,
    interval: int,
    probing: Probing,
    scrape: float,
    latency: Mapping[str, Sequence[Answered]],
) -> Section:
    gaps = intervals(probing.starts)
    cost = probing.cpu_seconds / probing.probes
    late = sum(one > interval * 1.1 for one in gaps) / len(gaps)
    values = {
        f"addresses checked in {probing.seconds:.0f} s": f"{len(probing.starts):,} of {count:,}",
        "health checks per second": f"{probing.probes / probing.seconds:,.0f}",
        "CPU per health check, µs": f"{cost * 1e6:.0f}",
        "core usage": f"{probing.cpu_seconds / probing.seconds:.1%}",
        "interval between checks, s: shortest, median, p99, longest": (
            f"{gaps[0]:.2f}, {median(gaps):.2f}, {gaps[int(len(gaps) * 0.99)]:.2f}, {gaps[-1]:.2f}"
        ),
        "checks that start more than 10% late": f"{late:.2%}",
        "open files of the main process, maximum": str(probing.sockets),
        "resident memory, MB": f"{probing.resident / 1e6:.0f}",
        "time to scrape /metrics, s": f"{scrape:.2f}",
    }
    for name, rounds in latency.items():
        p50 = median(one.p50_seconds for one in rounds) * 1e6
        lost = sum(one.lost for one in rounds) / sum(one.sent for one in rounds)
        values[f"latency at {options.rate:,} queries/s {name} health checks, µs"] = (
            f"p50 {p50:,.0f}, p99 {with_spread(p99_us(rounds), 0)}, {lost:.2%} lost"
        )
    lines = [
        "rrdns runs EHLO checks against an SMTP server on loopback. The latency without health"
        " checks is that of a second rrdns on the same core, while the first keeps checking. So"
        " both compete with the checks for the core, and either can come out ahead.",
        "",
        *figure_table(values),
    ]
    figures = {
        "us": cost * 1e6,
        "late": late,
        "longest": gaps[-1] / interval,
        "scrape_seconds": scrape,
        "core": probing.cpu_seconds / probing.seconds,
    }
    title = f"Health checks of {count:,} addresses every {interval} s, {options.executor} executor"
    return Section("probes", title, lines, figures)
