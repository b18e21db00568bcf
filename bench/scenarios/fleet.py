"""Measures the cost and time of a failover in which all nodes but one begin to reject all mail."""

import ipaddress
import math
import time
from collections.abc import Callable, Mapping, Sequence
from statistics import median
from typing import NamedTuple

import dns.exception
import dns.message
import dns.query

from bench.loads.smtp import serving
from bench.measure.cpu import cpu_seconds
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Running, free_port, started
from bench.report.tables import Section, markdown_table, with_spread
from bench.servers.rrdns import NATIVE, variant
from bench.servers.world import Server

_NODES = 300
_ROUNDS = 5  # the fewest that have a spread
_FIRST = ipaddress.IPv4Address("127.16.0.1")
_SETTLE_SECONDS = 10  # the first checks of all nodes come at once
_WINDOW_SECONDS = 27  # the mean interval of the transaction check
_PATIENCE_SECONDS = 75
_POLL_SECONDS = 0.1
_TRANSACTION = "sender: rrdns@monitor.test, recipient: probe@check.test, samples: [gtube, eicar]"


class Run(NamedTuple):
    """One round's share of a core in each phase, and its failover time; infinite if unfinished."""

    healthy: float
    during: float
    after: float
    failover_seconds: float


def all_but_one_fail(options: Options) -> list[Section]:
    """Let all nodes of a host but one reject the control message, and watch rrdns remove them."""
    count, port = options.size(_NODES, 20), free_port()
    addresses = [str(_FIRST + number) for number in range(count)]
    # A search for a witness must not find it early just because it starts at one end.
    survivor = addresses[count // 2]
    # mx2 to mx4 need a node with the role `secondary`.
    roles = {address: f"primary: {address}" for address in addresses}
    roles[survivor] += f", secondary: {survivor}"
    nodes = "".join(f"  node{number}: {{{own}}}\n" for number, own in enumerate(roles.values()))
    interval = ", interval: 2s" if options.quick else ""
    health = f"port: {port}, transaction: {{{_TRANSACTION}{interval}}}"
    server = variant(NATIVE, options.executor, answers=False, health=health, nodes=nodes)
    # The builds run in turn: on one core, each would delay the other's checks.
    servers = options.chosen([server]) or [server]
    runs: dict[str, list[Run]] = {one.name: [] for one in servers}
    for one in in_turn(servers, options.size(_ROUNDS, 1)):
        runs[one.name].append(_run(options, one, port, survivor))
    return [section(count, runs)]


def _run(options: Options, server: Server, port: int, survivor: str) -> Run:
    window_seconds = options.size(_WINDOW_SECONDS, 4)
    with (
        serving(options.smtp, port) as others,
        serving(options.smtp, port, survivor),
        started([server]) as (one,),
    ):
        time.sleep(options.size(_SETTLE_SECONDS, 0))
        healthy, _ = _watch(one, window_seconds)
        others.reject_messages()
        during, seconds = _watch(one, _PATIENCE_SECONDS, lambda answer: answer == {survivor})
        after, _ = _watch(one, window_seconds)
    return Run(healthy, during, after, seconds)


def _watch(
    server: Running, limit_seconds: float, is_done: Callable[[set[str]], bool] = lambda _: False
) -> tuple[float, float]:
    """Query mx1 until `is_done`; return the share of a core used, and the seconds or infinity.

    All phases send these queries, so that their cost does not count against the failover alone.
    """
    began, cpu_before, seconds = time.monotonic(), cpu_seconds(server.pid), math.inf
    while math.isinf(seconds) and time.monotonic() - began < limit_seconds:
        time.sleep(_POLL_SECONDS)
        if is_done(_answer(server.port)):
            seconds = time.monotonic() - began
    return (cpu_seconds(server.pid) - cpu_before) / (time.monotonic() - began), seconds


def _answer(port: int) -> set[str]:
    query = dns.message.make_query("mx1.example.com", "A")
    try:
        reply = dns.query.udp(query, "127.0.0.1", timeout=1.0, port=port)
    except dns.exception.Timeout:
        return set()
    return {rdata.to_text() for rrset in reply.answer for rdata in rrset}


def section(count: int, runs: Mapping[str, Sequence[Run]]) -> Section:
    """Return the report on each server's rounds; the figures are the medians of rrdns."""
    heads = ("server", "healthy", "during the failover", "once all are out", "failover time, s")
    lines = [
        "rrdns sends both test messages to the simulated nodes of one host. Then all nodes but one"
        " begin to reject the control message. The failover ends when DNS returns only that node."
        " The percentages are the share of one core that all processes of rrdns use, followed by"
        " the ratio to healthy nodes in the same round."
        f" Medians of {len(runs[NATIVE])} rounds, each with a newly started server.",
        "",
        *markdown_table(heads, ([name, *_cells(own)] for name, own in runs.items())),
    ]
    title = f"Failover of all but one of {count} nodes"
    return Section("fleet", title, lines).with_samples(_samples(runs[NATIVE]))


def _unfinished(runs: Sequence[Run]) -> int:
    return sum(math.isinf(run.failover_seconds) for run in runs)


def _samples(runs: Sequence[Run]) -> dict[str, list[float]]:
    during = [run.during / run.healthy for run in runs]
    if _unfinished(runs):
        # A failover that does not end is a fault and not noise, so no median may hide it.
        return {"during": during, "after": [math.inf], "seconds": [math.inf]}
    return {
        "during": during,
        "after": [run.after / run.healthy for run in runs],
        "seconds": [run.failover_seconds for run in runs],
    }


def _cells(runs: Sequence[Run]) -> list[str]:
    samples = _samples(runs)
    healthy = f"{median(run.healthy for run in runs):.1%}"
    during = f"{median(run.during for run in runs):.1%}, {with_spread(samples['during'])}"
    if count := _unfinished(runs):
        return [healthy, during, "-", f"over {_PATIENCE_SECONDS} in {count} of {len(runs)} rounds"]
    after = f"{median(run.after for run in runs):.1%}, {with_spread(samples['after'])}"
    return [healthy, during, after, with_spread(samples["seconds"], 1)]
