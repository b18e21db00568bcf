"""A CPU profile of several servers: the shares of the kernel, their own code and libraries."""

from collections.abc import Mapping

from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES
from bench.measure.cores import load_cpu, pinned
from bench.measure.options import Options
from bench.measure.profiling import KERNEL, Sampled, profiler, sample
from bench.measure.running import started, workplace
from bench.report.tables import Section, display, markdown_table
from bench.servers import RRDNS
from bench.servers.echo import echo
from bench.servers.gdnsd import GDNSD
from bench.servers.nsd import NSD

_OBJECTS = 4
_LEAST = 0.005
_TITLE = "CPU profile"


def profiles(options: Options) -> list[Section]:
    """Profile each server with perf while UDP queries keep its core busy."""
    perf = profiler()
    if perf is None:
        return [
            Section("profile", _TITLE, ["Not measured: it requires perf and the right to sample."])
        ]
    others = [] if options.quick else [NSD, GDNSD]
    servers = [echo(options.echo), *options.chosen([*RRDNS, *others])]
    seconds = options.size(2, 1) * options.seconds
    sampled: dict[str, Sampled] = {}
    with workplace() as directory, started(servers) as up:
        messages = write_messages(directory, QUERIES)
        stream = Stream(seconds, options.clients)
        for one in up:
            command = [*pinned(load_cpu()), *stream.command(options.client, messages, one.port)]
            sampled[one.name] = sample(perf, one.pid, command, directory)
    return [Section("profile", _TITLE, shares(sampled))]


def shares(sampled: Mapping[str, Sampled]) -> list[str]:
    """Return a table of each server's share of CPU time in the kernel and in other code."""
    rows = []
    for name, one in sampled.items():
        others = [
            f"`{file}` {share:.1%}"
            for file, share in one.objects.items()
            if file != KERNEL and share >= _LEAST
        ]
        kernel = f"{one.objects.get(KERNEL, 0.0):.0%}"
        rows.append((display(name), kernel, ", ".join(others[:_OBJECTS]) or "none"))
    return [
        "Shares of the samples that perf took during one round of UDP queries at full load.",
        "",
        *markdown_table(("server", "kernel", f"other code with at least {_LEAST:.1%}"), rows, 3),
    ]
