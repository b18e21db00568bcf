"""Measures rrdns's startup time and memory, from a small configuration to a million domains."""

import time
from pathlib import Path
from statistics import median

from bench.loads.names import domain_names
from bench.loads.smtp import serving
from bench.measure.control import ask
from bench.measure.cpu import peak_bytes, proportional_bytes
from bench.measure.options import Options
from bench.measure.running import free_port, started
from bench.report.tables import Section, markdown_table
from bench.scenarios.domains import footprint_headline
from bench.scenarios.probes import hosts_and_nodes
from bench.servers.rrdns import NATIVE, variant
from bench.servers.world import Job

_ADDRESSES = 20
_DOMAINS = (1, 100_000, 1_000_000)
_QUICK_DOMAINS = (1, 5_000)
_STARTS = 3
_SETTLE_SECONDS = 1.0


def small_to_large(options: Options) -> list[Section]:
    """Start rrdns with its default checks and more and more domains."""
    port = free_port()
    hosts, nodes = hosts_and_nodes(_ADDRESSES)
    server = variant(
        NATIVE, options.executor, answers=False, health=f"port: {port}", nodes=nodes, hosts=hosts
    )
    counts = _QUICK_DOMAINS if options.quick else _DOMAINS
    names = domain_names(max(counts))
    rows, figures, headlines = [], {}, []
    with serving(options.smtp, port):
        for count in counts:
            samples = []
            for _ in range(options.size(_STARTS, 1)):
                with started([server], Job(Path(), 0, domains=names[:count])) as (one,):
                    # The HTTP application is imported on first use, and its memory should count.
                    for path in ("/api/v1/status", "/metrics"):
                        ask(one.directory / "rrdns.sock", "GET", path)
                    time.sleep(_SETTLE_SECONDS)
                    memory = proportional_bytes(one.pid) / 1e6, peak_bytes(one.pid) / 1e6
                    samples.append((one.start_seconds, *memory))
            seconds, megabytes, peak = map(median, zip(*samples, strict=True))
            rows.append((f"{count:,}", f"{seconds:.2f}", f"{megabytes:.0f}", f"{peak:.0f}"))
            figures[f"megabytes/{count}"] = megabytes
            what = f"{_ADDRESSES} checked addresses and {count:,} domain{'s' * (count > 1)}"
            headlines.append(footprint_headline(what, {NATIVE: seconds}, {NATIVE: megabytes}))
    lines = [
        f"rrdns with the {options.executor} executor checks {_ADDRESSES} addresses with its default"
        f" settings. Medians of {len(samples)} starts. Memory covers all of its processes; the"
        " peak is resident memory, which counts a shared page for each process.",
        "",
        *markdown_table(("domains", "startup, s", "memory, MB", "peak, MB"), rows, 0),
    ]
    return [Section("sizes", "Startup time and memory", lines, figures, headlines=headlines)]
