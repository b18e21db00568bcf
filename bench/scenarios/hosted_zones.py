"""Measures CPU per query, startup time and memory with many hosted zones."""

import random
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from statistics import median

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.names import domain_names
from bench.measure.cpu import proportional_bytes, resident_bytes
from bench.measure.options import Options
from bench.measure.rounds import in_turn, measured
from bench.measure.running import (
    memory_place,
    started,
    workplace,
)
from bench.report.tables import Section, compared
from bench.scenarios.domains import CHECKS_OFF, footprint, footprint_headline
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.rrdns import NATIVE, variant
from bench.servers.world import Job, Server, write_hosted_zones

ZONES = 50_000
# Single starts of one server can differ by a third.
_STARTS = 7
_ASKED = (("", "MX"), ("", "A"), ("www.", "A"), ("www.", "AAAA"), ("ftp.", "A"))
_MEGABYTE = 1e6


def many_hosted_zones(options: Options) -> list[Section]:
    """Write the zone files, and compare the servers on them."""
    count = options.size(ZONES, 300)
    names = domain_names(count)
    with memory_place() as zones:
        write_hosted_zones(zones, names)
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
    starts = timed_starts(servers, job, options.size(_STARTS, 2))
    lines = footprint(starts, sizes, resident)
    method = "UDP queries for random names at full load. Each zone has a file with 12 records."
    cost = compared("hosted", f"{count:,} hosted zones", rounds, (NATIVE,), method)
    medians = {name: median(seconds) for name, seconds in starts.items()}
    headline = footprint_headline(f"{count:,} hosted zones", medians, sizes, CHECKS_OFF)
    section = replace(cost, lines=[*cost.lines, "", *lines], headlines=[headline])
    memory = {name: [megabytes] for name, megabytes in sizes.items()}
    return [section.with_samples(beside("start", starts) | beside("memory", memory))]


def timed_starts(servers: Sequence[Server], job: Job, count: int) -> dict[str, list[float]]:
    """Start the installed servers in turn, each alone; return their startup seconds by name."""
    starts: dict[str, list[float]] = {}
    for server in in_turn(servers, count):
        with started([server], job) as up:
            for one in up:
                starts.setdefault(one.name, []).append(one.start_seconds)
    return starts


def beside(what: str, samples: Mapping[str, Sequence[float]]) -> dict[str, list[float]]:
    """Return the ratios of rrdns's samples to each other server's, keyed ``what/server``."""
    others = samples.keys() - {NATIVE} if NATIVE in samples else ()
    return {
        f"{what}/{name}": [a / b for a, b in zip(samples[NATIVE], samples[name], strict=True)]
        for name in others
    }


def questions(names: Sequence[str], count: int, seed: int = 3) -> list[tuple[str, str]]:
    """Return queries for names in zones at random, the same in every run."""
    source = random.Random(seed)
    asked = ((source.choice(names), *source.choice(_ASKED)) for _ in range(count))
    return [(prefix + name, rrtype) for name, prefix, rrtype in asked]
