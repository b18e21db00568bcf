"""Measures the cost and time of a failover in which all nodes but one begin to reject all mail."""

import ipaddress
import math
import time
from collections.abc import Callable, Mapping
from typing import NamedTuple

import dns.exception
import dns.message
import dns.query

from bench.loads.smtp import serving
from bench.measure.cpu import cpu_seconds
from bench.measure.options import Options
from bench.measure.running import Running, free_port, started
from bench.report.tables import Section, markdown_table
from bench.servers.rrdns import NATIVE, variant
from bench.servers.world import Server

_NODES = 300
_FIRST = ipaddress.IPv4Address("127.16.0.1")
_SETTLE_SECONDS = 10  # the first checks of all nodes come at once
_WINDOW_SECONDS = 27  # the mean interval of the transaction check
_PATIENCE_SECONDS = 75
_POLL_SECONDS = 0.1
_TRANSACTION = "sender: rrdns@monitor.test, recipient: probe@check.test, samples: [gtube, eicar]"


class Run(NamedTuple):
    """One server's share of a core in each phase, and its failover time; infinite if unfinished."""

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
    return [section(count, {one.name: _run(options, one, port, survivor) for one in servers})]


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


def section(count: int, runs: Mapping[str, Run]) -> Section:
    """Return the report on the runs, which are keyed by server; the figures are those of rrdns."""
    heads = ("server", "healthy", "during the failover", "once all are out", "failover time")
    lines = [
        "rrdns sends both test messages to the simulated nodes of one host. Then all nodes but one"
        " begin to reject the control message. The failover ends when DNS returns only that node."
        " The percentages are the share of one core that all processes of rrdns use, followed by"
        " the ratio to healthy nodes.",
        "",
        *markdown_table(heads, ([name, *_cells(run)] for name, run in runs.items())),
    ]
    ours = runs[NATIVE]
    figures = {
        "during": ours.during / ours.healthy,
        "after": math.inf if math.isinf(ours.failover_seconds) else ours.after / ours.healthy,
        "seconds": ours.failover_seconds,
    }
    return Section("fleet", f"Failover of all but one of {count} nodes", lines, figures)


def _cells(run: Run) -> list[str]:
    during, after = (f"{core:.1%} ({core / run.healthy:.2f})" for core in (run.during, run.after))
    if math.isinf(run.failover_seconds):
        return [f"{run.healthy:.1%}", during, "-", f"not within {_PATIENCE_SECONDS} s"]
    return [f"{run.healthy:.1%}", during, after, f"{run.failover_seconds:.1f} s"]
