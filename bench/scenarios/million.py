"""Measures rrdns with a million filtered domains: startup, memory, CPU per query and reloads."""

from functools import partial
from pathlib import Path
from statistics import median

from bench.loads import additions, client
from bench.loads.client import Stream, write_messages
from bench.loads.names import domain_names, questions, typical, wire_octets
from bench.loads.reloads import measure, rows_of
from bench.measure.cpu import peak_bytes, resident_bytes
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Round, Running, started, workplace
from bench.report.tables import (
    Headline,
    Section,
    cpu_ratios,
    cpu_us,
    figure_table,
    p99_us,
    with_spread,
)
from bench.servers.rrdns import variant
from bench.servers.world import Job

DOMAINS = 1_000_000
RELOADS = 100
STARTS = 3
_MEGABYTE = 1e6


def a_million(options: Options) -> list[Section]:
    """Start rrdns with a million domains, query it, reload it, and add domains by API."""
    names = domain_names(options.size(DOMAINS, 5_000))
    server = variant("rrdns", options.executor, domains="  - {api: true}\n", state=".")
    job = Job(Path(), 0, domains=names)
    with started([server]) as (alone,):
        alone_bytes = resident_bytes(alone.pid)
    starts = []
    for _ in range(options.size(STARTS, 1) - 1):
        with started([server], job) as (one,):
            starts.append(one.start_seconds)
    with started([server], job) as (one,):
        starts.append(one.start_seconds)
        resident, peak = resident_bytes(one.pid), peak_bytes(one.pid)
        rounds = _one_and_all(options, one, names)
        reloads = measure(options, one, names, options.size(RELOADS, 3))
        added = additions.measure(
            one, options.size(additions.SINGLE, 5), options.size(additions.MANY, 200)
        )
        in_the_end = peak_bytes(one.pid)
    octets = octets_beyond(resident - alone_bytes, names)
    grown = cpu_ratios(rounds["all"], rounds["one"])
    length = wire_octets(names) / len(names)
    values = {
        f"startup, s (median of {len(starts)})": f"{median(starts):.2f}",
        "resident memory, MB": f"{resident / _MEGABYTE:.0f}",
        "peak memory during startup, MB": f"{peak / _MEGABYTE:.0f}",
        "resident memory with a single domain, MB": f"{alone_bytes / _MEGABYTE:.0f}",
        f"bytes per domain, excluding its name ({length:.1f} on average)": f"{octets:.0f}",
        "CPU per MX query for one domain, µs": f"{cpu_us(rounds['one']):.2f}",
        "CPU for random domains, ratio to one domain": with_spread(grown),
        **rows_of(reloads),
        **additions.rows_of(added),
        "peak memory at the end, MB": f"{in_the_end / _MEGABYTE:.0f}",
    }
    figures = {
        "start_seconds": median(starts),
        "megabytes": resident / _MEGABYTE,
        "octets": octets,
        "growth": reloads.growth,
        "addition_octets": added.octets,
        "addition_kept": added.kept,
    }
    samples = {
        "ratio": grown,
        "reload_p99_ms": [one / 1e3 for one in p99_us(reloads.busy)],
        "addition_ms": [one * 1e3 for one in added.seconds],
    }
    title = f"{len(names):,} domains, {options.executor} executor"
    headline = Headline(
        f"Startup time and resident memory with {len(names):,} domains",
        {"rrdns": f"{median(starts):.1f} s, {resident / _MEGABYTE:.0f} MB"},
    )
    section = Section("million", title, figure_table(values), figures, headlines=[headline])
    return [section.with_samples(samples)]


def octets_beyond(grown_bytes: int, names: list[str]) -> float:
    """Return the bytes of memory per domain, excluding its name in wire format."""
    return (grown_bytes - wire_octets(names)) / len(names)


def _one_and_all(options: Options, server: Running, names: list[str]) -> dict[str, list[Round]]:
    """Measure paired rounds of queries for a single domain and for random domains."""
    asked = {"one": [(typical(names), "MX")], "all": questions(names, len(names) // 2)}
    stream = Stream(options.seconds, options.clients)
    with workplace() as directory:
        loads = {
            kind: partial(
                client.drive, stream, options.client, write_messages(directory, queries, kind)
            )
            for kind, queries in asked.items()
        }
        for load in loads.values():
            load(server.port)
        rounds: dict[str, list[Round]] = {kind: [] for kind in loads}
        for kind in in_turn(list(loads), options.rounds):
            rounds[kind].append(server.measure(loads[kind]))
    return rounds
