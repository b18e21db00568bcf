"""Measures CPU per query, startup time and memory with many filtered domains."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.names import domain_names, questions
from bench.measure.cpu import proportional_bytes, resident_bytes
from bench.measure.options import Options
from bench.measure.rounds import measured
from bench.measure.running import started, workplace
from bench.report.tables import Headline, Section, compared, display, markdown_table, with_spread
from bench.servers import OTHERS, RRDNS
from bench.servers.rrdns import BASELINE, NATIVE, PYTHON
from bench.servers.world import Job

DOMAINS = 50_000  # with twice as many, the other servers can take four minutes to start
_SUBJECTS = (NATIVE, PYTHON)
_OURS = (*_SUBJECTS, BASELINE)
_MEGABYTE = 1e6
CHECKS_OFF = "rrdns needs more memory when it checks addresses, as in the rows above."


def many_domains(options: Options) -> list[Section]:
    """Start each server with the same domains, and query them at random."""
    count = options.size(DOMAINS, 500)
    names = domain_names(count)
    asked = questions(names, 2 * count)
    servers = options.chosen([*RRDNS, *OTHERS])
    with workplace() as directory, started(servers, Job(Path(), 0, domains=names)) as up:
        sizes = {one.name: proportional_bytes(one.pid) / _MEGABYTE for one in up}
        resident = {one.name: resident_bytes(one.pid) / _MEGABYTE for one in up}
        messages = write_messages(directory, asked)
        stream = Stream(options.seconds, options.clients)
        load = partial(client.drive, stream, options.client, messages)
        rounds = measured(up, load, options.rounds, load)
        starts = {one.name: one.start_seconds for one in up}
        lines = footprint({name: [seconds] for name, seconds in starts.items()}, sizes, resident)
    method = "MX queries over UDP for random domains, at full load."
    cost = compared("domains", f"{count:,} domains", rounds, _SUBJECTS, method)
    return [
        replace(
            cost,
            lines=[*cost.lines, "", *lines],
            figures={**cost.figures, **beside_the_best(starts, sizes)},
            headlines=[footprint_headline(f"{count:,} domains", starts, sizes, CHECKS_OFF)],
        )
    ]


def footprint_headline(
    what: str, starts: Mapping[str, float], sizes: Mapping[str, float], note: str = ""
) -> Headline:
    """Return the summary's row of startup seconds and megabytes, which are given by server."""
    cells = {display(name): f"{starts[name]:.1f} s, {sizes[name]:.0f} MB" for name in starts}
    return Headline(f"Startup time and memory with {what}", cells, note)


def footprint(
    starts: Mapping[str, Sequence[float]], sizes: Mapping[str, float], resident: Mapping[str, float]
) -> list[str]:
    """Return the lines of a Markdown table of startup seconds and megabytes, by server."""
    rows = [
        (display(name), with_spread(seconds), f"{sizes[name]:.0f}", f"{resident[name]:.0f}")
        for name, seconds in starts.items()
    ]
    count = max(map(len, starts.values()), default=1)
    how = "timed once" if count == 1 else f"the median of {count} starts"
    return [
        f"Startup is {how}, from launch to the first answer. Proportional memory counts a shared"
        " page once; resident memory counts it for each process.",
        "",
        *markdown_table(("server", "startup, s", "proportional memory, MB", "resident, MB"), rows),
    ]


def beside_the_best(starts: Mapping[str, float], sizes: Mapping[str, float]) -> dict[str, float]:
    """Return rrdns's ratios of startup time and memory to the best other server."""
    figures: dict[str, float] = {}
    if NATIVE in starts:
        for name, values in (("start", starts), ("memory", sizes)):
            others = [value for server, value in values.items() if server not in _OURS]
            if others:
                figures[name] = values[NATIVE] / min(others)
    return figures
