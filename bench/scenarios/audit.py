"""Measures the CPU cost of an audit of many domains, and its effect on DNS latency."""

import time
from functools import partial
from pathlib import Path

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES
from bench.loads.names import domain_names
from bench.measure.cpu import cpu_seconds
from bench.measure.options import Options
from bench.measure.running import started, workplace
from bench.report.tables import Section, figure_table, p99_us, relative, with_spread
from bench.servers.resolver import Resolver, resolving
from bench.servers.rrdns import variant
from bench.servers.world import Job

RATE = 200
DOMAINS = 100_000
SECONDS = 30.0
# The server waits for a minute before its first audit.
_PATIENCE_SECONDS = 180.0


def of_many_domains(options: Options) -> list[Section]:
    """Measure latency before and during an audit, then the audit's CPU usage without load."""
    with workplace() as directory, resolving(options.resolver, directory) as resolver:
        audit = f"{{resolver: 127.0.0.1:{resolver.port}, rate: {RATE}}}"
        server = variant("rrdns", options.executor, audit=audit)
        job = Job(Path(), 0, domains=domain_names(options.size(DOMAINS, 5_000)))
        stream = Stream(options.seconds, options.clients, rate=float(options.rate))
        load = partial(client.drive, stream, options.client, write_messages(directory, QUERIES))
        with started([server], job) as (one,):
            load(one.port)
            quiet = [load(one.port) for _ in range(options.rounds)]
            _wait_for_the_audit(resolver)
            busy = [load(one.port) for _ in range(options.rounds)]
            asked, used, began = resolver.asked, cpu_seconds(one.pid), time.monotonic()
            time.sleep(options.size(int(SECONDS), 3))
            seconds = time.monotonic() - began
            core = (cpu_seconds(one.pid) - used) / seconds
            rate = (resolver.asked - asked) / seconds
    p99 = relative(p99_us(busy), p99_us(quiet))
    values = {
        f"audit queries per second (limit {RATE})": f"{rate:.0f}",
        f"cores used by server and audit, scaled to {RATE} queries/s": f"{core / rate * RATE:.2f}",
        "p99 latency before the audit, µs": with_spread(p99_us(quiet), 0),
        "p99 latency during the audit, ratio to before": with_spread(p99),
    }
    lines = [
        f"The audit shares the server's core. Latency is measured at {options.rate:,} queries/s.",
        "",
        *figure_table(values),
    ]
    title = f"Audit of {len(job.domains):,} domains"
    return [Section("audit", title, lines, {"core": core / rate * RATE}).with_samples({"p99": p99})]


def _wait_for_the_audit(resolver: Resolver) -> None:
    """Wait until the audit has sent a second's worth of queries, so that its startup is over."""
    end = time.monotonic() + _PATIENCE_SECONDS
    while resolver.asked < RATE:
        if time.monotonic() > end:
            raise RuntimeError("the server did not start an audit")
        time.sleep(0.1)
