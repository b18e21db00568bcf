"""Compares the throughput of two UDP loops on two cores with one loop on one core.

On a two-core machine, the load generator competes with two loops but not with one. So throughput is
measured twice: on bursts that are queued in advance (`bench.loads.burst`), and under a continuous
load that shares the cores.
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median

from bench.loads import client
from bench.loads.burst import Burst, Clients, burst
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES
from bench.measure.cores import all_cpus
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Round, Running, free_port, running, workplace
from bench.report.tables import Section, cpu_us, with_spread
from bench.servers.echo import echo
from bench.servers.rrdns import variant
from bench.servers.world import Job, Server

SUBJECT = "rrdns"
_TITLE = "Two UDP loops on two cores"
_SOCKETS = 1000
_EACH = 6  # queries per socket and loop: 6,000 queries fit into one loop's 4 MiB buffer
_BURSTS = 20


@dataclass(frozen=True, slots=True)
class Place:
    """A running server, its number of UDP loops, and its measurements."""

    server: Running
    loops: int
    bursts: list[Burst]
    shared: list[Round]


def two_loops(options: Options) -> list[Section]:
    """Measure one and two loops on queued bursts, and under a continuous load."""
    cores = all_cpus()[:2]
    if len(cores) < 2:
        return [Section("loops", _TITLE, ["Not measured: it requires two cores."])]
    with workplace() as directory, ExitStack() as stack:
        places = [
            stack.enter_context(_placed(server, loops, cores[:loops], directory))
            for server in (variant(SUBJECT, options.executor), echo(options.echo))
            for loops in (1, 2)
        ]
        _burst(places, options.size(_BURSTS, 1))
        _share(options, places, write_messages(directory, QUERIES), cores)
    ratios = rate_ratios(places[1].bursts, places[0].bursts)
    lines = [
        *_burst_lines(places),
        "",
        f"For rrdns, the throughput ratio of two loops to one is {with_spread(ratios)}.",
        "",
        *_shared_lines(places, len(cores)),
    ]
    return [Section("loops", _TITLE, lines).with_samples({"ratio": ratios})]


def rate_ratios(ours: Sequence[Burst], theirs: Sequence[Burst]) -> list[float]:
    """Return the ratio of our throughput to theirs, for each pair of bursts."""
    return [our.rate / their.rate for our, their in zip(ours, theirs, strict=True)]


@contextmanager
def _placed(server: Server, loops: int, cores: Sequence[int], top: Path) -> Iterator[Place]:
    directory = top / f"{server.name}-{loops}"
    directory.mkdir()
    job = Job(directory, free_port(), workers=loops)
    with running(server, server.find() or "", job, *cores) as up:
        yield Place(up, loops, [], [])


def _burst(places: Sequence[Place], count: int) -> None:
    with ExitStack() as stack:
        clients = {}
        for place in places:
            clients[place.server.port] = Clients(place.server.port, _SOCKETS)
            stack.callback(clients[place.server.port].close)
        for place in places:  # an unmeasured burst warms the caches
            burst(place.server.pid, clients[place.server.port], QUERIES, 1)
        for place in in_turn(places, count):
            own = clients[place.server.port]
            place.bursts.append(burst(place.server.pid, own, QUERIES, _EACH * place.loops))


def _share(options: Options, places: Sequence[Place], messages: Path, cores: Sequence[int]) -> None:
    """Apply continuous load: to one loop from the other core, and to two loops from both cores."""
    stream = Stream(options.seconds, options.clients, blocking=True)
    for place in in_turn(places, options.rounds):
        chosen = cores if place.loops > 1 else cores[1:]
        load = partial(client.drive_from, chosen, stream, options.client, messages)
        place.shared.append(place.server.measure(load))


def _burst_lines(places: Sequence[Place]) -> list[str]:
    lines = [
        f"Each of {len(places[0].bursts)} bursts is queued in the socket buffers while the server"
        " is stopped, so the load generator takes no CPU time from it. The kernel distributes the"
        f" {_SOCKETS:,} clients by hash, so one of two loops gets slightly more than half.",
        "",
        "| server | loops | answers/s | CPU per query, µs | unanswered |",
        "|---|--:|--:|--:|--:|",
    ]
    for place in places:
        rates = [one.rate for one in place.bursts]
        missing = sum(one.asked - one.answered for one in place.bursts)
        cost = median(one.cpu_seconds / one.answered * 1e6 for one in place.bursts)
        lines.append(
            f"| {place.server.name} | {place.loops} | {with_spread(rates, 0)} | {cost:.2f}"
            f" | {missing / sum(one.asked for one in place.bursts):.2%} |"
        )
    return lines


def _shared_lines(places: Sequence[Place], cores: int) -> list[str]:
    lines = [
        "Under continuous load, the load generator shares the two cores with the server. Once both"
        " cores are busy, a second loop cannot help:",
        "",
        "| server | loops | answers/s | CPU per query, µs | load generator's, µs | cores busy |",
        "|---|--:|--:|--:|--:|--:|",
    ]
    for place in places:
        answered = [one.answered for one in place.shared]
        loads = median(one.load_cpu_seconds / one.completed * 1e6 for one in answered)
        busy = median(
            (one.cpu_seconds + one.answered.load_cpu_seconds) / one.answered.seconds
            for one in place.shared
        )
        lines.append(
            f"| {place.server.name} | {place.loops} | {median(one.rate for one in answered):,.0f}"
            f" | {cpu_us(place.shared):.2f} | {loads:.2f} | {busy:.2f} of {cores} |"
        )
    return lines
