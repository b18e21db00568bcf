"""Measures startup time, startup CPU time and memory with a small configuration."""

import time
from statistics import median

from bench.loads.smtp import serving
from bench.measure.control import ask
from bench.measure.cpu import cpu_seconds, proportional_bytes
from bench.measure.options import Options
from bench.measure.running import free_port, started, workplace
from bench.report.tables import Headline, Section, figure_table, with_spread
from bench.scenarios.probes import hosts_and_nodes
from bench.servers.rrdns import variant

TARGETS = 20
STARTS = 9
_SETTLED_SECONDS = 2.0


def twenty_targets(options: Options) -> list[Section]:
    """Start rrdns repeatedly; the figures include its health check process."""
    port = free_port()
    hosts, nodes = hosts_and_nodes(TARGETS)
    health = f"check: ehlo, port: {port}"
    server = variant(
        "rrdns", options.executor, answers=False, health=health, nodes=nodes, hosts=hosts
    )
    starts, costs, sizes = [], [], []
    with workplace(), serving(options.smtp, port):
        for _ in range(options.size(STARTS, 1)):
            with started([server]) as (one,):
                costs.append(cpu_seconds(one.pid))
                starts.append(one.start_seconds)
                # The HTTP application is imported lazily; load it so that its memory is counted.
                for path in ("/api/v1/status", "/metrics"):
                    ask(one.directory / "rrdns.sock", "GET", path)
                time.sleep(_SETTLED_SECONDS)
                sizes.append(proportional_bytes(one.pid) / 1e6)
    values = {
        "startup to the first answer, s": with_spread(starts),
        "CPU time for startup, s": with_spread(costs),
        "proportional memory of all processes, MB": with_spread(sizes, 0),
    }
    lines = [f"The median of {len(starts)} starts.", "", *figure_table(values)]
    headline = Headline(
        f"Startup time and memory with {TARGETS} health-checked addresses",
        {"rrdns": f"{median(starts):.1f} s, {median(sizes):.0f} MB"},
    )
    title = f"A small configuration with {TARGETS} addresses, {options.executor} executor"
    samples = {"start_seconds": starts, "cpu_seconds": costs, "mb": sizes}
    return [Section("small", title, lines, headlines=[headline]).with_samples(samples)]
