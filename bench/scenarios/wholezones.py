"""Measures CPU per query, startup time and memory with many hosted zones."""

import random
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.names import domain_names
from bench.measure.cpu import proportional_bytes, resident_bytes
from bench.measure.options import Options
from bench.measure.rounds import measured
from bench.measure.running import (
    memory_place,
    started,
    workplace,
)
from bench.report.tables import Section, compared
from bench.scenarios.domains import footprint, footprint_headline
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.rrdns import NATIVE, variant
from bench.servers.world import Job, write_whole_zones

ZONES = 50_000
_ASKED = (("", "MX"), ("", "A"), ("www.", "A"), ("www.", "AAAA"), ("ftp.", "A"))
_MEGABYTE = 1e6


def many_whole_zones(options: Options) -> list[Section]:
    """Write the zone files, and compare the servers on them."""
    count = options.size(ZONES, 300)
    names = domain_names(count)
    with memory_place() as zones:
        write_whole_zones(zones, names)
        return _beside_others(options, names, zones)


def _beside_others(options: Options, names: Sequence[str], zones: Path) -> list[Section]:
    """Start each server with the same zone files, and query random names in them."""
    count = len(names)
    servers = options.chosen([variant(NATIVE, "native"), NSD, KNOT])
    job = Job(Path(), 0, domains=names, zones=zones)
    with workplace() as directory, started(servers, job) as up:
        sizes = {one.name: proportional_bytes(one.pid) / _MEGABYTE for one in up}
        resident = {one.name: resident_bytes(one.pid) / _MEGABYTE for one in up}
        messages = write_messages(directory, questions(names, 2 * count))
        load = partial(
            client.drive, Stream(options.seconds, options.clients), options.client, messages
        )
        rounds = measured(up, load, options.rounds, load)
        starts = {one.name: one.start_seconds for one in up}
        lines = footprint(up, sizes, resident)
    method = "UDP queries for random names at full load. Each zone has a file with 12 records."
    cost = compared("whole", f"{count:,} hosted zones", rounds, (NATIVE,), method)
    figures = {**cost.figures, **beside("start", starts), **beside("memory", sizes)}
    headline = footprint_headline(f"{count:,} hosted zones", starts, sizes)
    return [replace(cost, lines=[*cost.lines, "", *lines], figures=figures, headlines=[headline])]


def beside(what: str, values: Mapping[str, float]) -> dict[str, float]:
    """Return the ratio of rrdns's value to each other server's, keyed ``what/server``."""
    others = values.keys() - {NATIVE} if NATIVE in values else ()
    return {f"{what}/{name}": values[NATIVE] / values[name] for name in others}


def questions(names: Sequence[str], count: int, seed: int = 3) -> list[tuple[str, str]]:
    """Return queries for names in zones at random, the same in every run."""
    source = random.Random(seed)
    asked = ((source.choice(names), *source.choice(_ASKED)) for _ in range(count))
    return [(prefix + name, rrtype) for name, prefix, rrtype in asked]
