"""Measures 100,000 hosted zones: CPU per query, startup time, memory, and changes by IXFR."""

import os
import random
import re
import signal
import socket
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from statistics import median

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.messages import message
from bench.loads.names import domain_names
from bench.measure.cores import server_cpu
from bench.measure.cpu import proportional_bytes, resident_bytes, spent, usage
from bench.measure.options import Options
from bench.measure.rounds import measured
from bench.measure.running import (
    Running,
    free_port,
    memory_place,
    running,
    started,
    workplace,
)
from bench.report.tables import Section, compared, with_spread
from bench.scenarios.domains import footprint
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.primary import Primary, primaries
from bench.servers.rrdns import NATIVE, variant
from bench.servers.world import PREFERENCES, Job, write_whole_zones

ZONES = 100_000
FEW = 10
CHANGES = 30
PROFILE_CHANGES = 3
_ASKED = (("", "MX"), ("", "A"), ("www.", "A"), ("www.", "AAAA"), ("ftp.", "A"))
_MEGABYTE = 1e6
_FED = "fed.test"
# rrdns limits how often it refreshes a zone, so pause this long between two changes.
_PAUSE_SECONDS = 0.3
_PATIENCE_SECONDS = 120.0
_POLL_SECONDS = 0.0005
_SAVED_SECONDS = 1.5
# A server counts as idle once it uses less CPU time than this per second.
_REST_SECONDS = 0.05


def many_whole_zones(options: Options) -> list[Section]:
    """Write the zone files, compare the servers on them, then time changes in rrdns."""
    count = options.size(ZONES, 300)
    names = domain_names(count)
    with memory_place() as zones:
        write_whole_zones(zones, names)
        return [*_beside_others(options, names, zones), _changes(options, names, zones)]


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
    return [replace(cost, lines=[*cost.lines, "", *lines], figures=figures)]


def beside(what: str, values: Mapping[str, float]) -> dict[str, float]:
    """Return the ratio of rrdns's value to each other server's, keyed ``what/server``."""
    others = values.keys() - {NATIVE} if NATIVE in values else ()
    return {f"{what}/{name}": values[NATIVE] / values[name] for name in others}


def questions(names: Sequence[str], count: int, seed: int = 3) -> list[tuple[str, str]]:
    """Return queries for names in zones at random, the same in every run."""
    source = random.Random(seed)
    asked = ((source.choice(names), *source.choice(_ASKED)) for _ in range(count))
    return [(prefix + name, rrtype) for name, prefix, rrtype in asked]


def _changes(options: Options, names: Sequence[str], zones: Path) -> Section:
    """Time a record change at a primary and a change of the profile, with many and few zones."""
    many, much, profile = _followed(options, names, zones)
    with workplace() as directory:
        write_whole_zones(directory, names[:FEW])
        few, little, small = _followed(options, names[:FEW], directory)
    lines = [
        f"A primary changes one record of a zone {len(many)} times and sends NOTIFY; rrdns fetches"
        " the change by IXFR. The last column is the time from a reload that changes the MX records"
        " of the zones' profile to the first new answer. Outgoing transfers are enabled.",
        "",
        "| hosted zones | NOTIFY to changed answer, ms | longest, ms | CPU per change, ms"
        " | profile change, s |",
        "|---|--:|--:|--:|--:|",
        _line(len(names), many, much, profile),
        _line(FEW, few, little, small),
    ]
    section = Section("wholechange", "Changes to hosted zones", lines, {"profile_seconds": profile})
    return section.with_samples({"ms": many, "few_ms": few})


def _line(count: int, took: Sequence[float], cpu: float, profile: float) -> str:
    return f"| {count:,} | {with_spread(took, 1)} | {max(took):.1f} | {cpu:.1f} | {profile:.2f} |"


def _followed(
    options: Options, names: Sequence[str], zones: Path
) -> tuple[list[float], float, float]:
    """Measure changes in one rrdns that serves the given zones.

    Returns the milliseconds until each record change is served, the CPU milliseconds per change,
    and the median seconds until a profile change is served.
    """
    with workplace() as directory, primaries([_FED]) as (primary,):
        fed = f"names: [{_FED}], primaries: [{{address: 127.0.0.1, port: {primary.port}}}]"
        domains = f"  - {{profile: default, {fed}}}\n"
        server = variant(
            NATIVE,
            options.executor,
            state=str(directory),
            domains=domains,
            transfers="{secondaries: [{network: 192.0.2.0/24}]}",
        )
        job = Job(directory, free_port(), domains=names, zones=zones)
        with running(server, sys.executable, job, server_cpu()) as up:
            _until_address(up.port, f"192.0.2.{primary.serial}")
            # After startup, the server is busy writing these state files; wait until it is done.
            for name in ("accepted.zip", "serials.json"):
                _wait_for(directory / name)
            changes = options.size(CHANGES, 2)
            before = usage(up.pid)
            found = [_change(primary, up.port) for _ in range(changes)]
            # Include the CPU time for saving the last changes, which happens after a delay.
            time.sleep(_SAVED_SECONDS)
            cpu_seconds = spent(before, usage(up.pid), os.sysconf("SC_CLK_TCK"))
            numbers = range(options.size(PROFILE_CHANGES, 1))
            profiles = [_change_profile(up, directory, names[-1], number) for number in numbers]
            return found, cpu_seconds * 1000 / changes, median(profiles)


def _change_profile(up: Running, directory: Path, name: str, preference: int) -> float:
    """Change the preference of the profile's first MX; return the seconds until it is served."""
    while True:
        before = usage(up.pid)
        time.sleep(1)
        if spent(before, usage(up.pid), os.sysconf("SC_CLK_TCK")) < _REST_SECONDS:
            break
    path = directory / "rrdns.yaml"
    path.write_text(re.sub(r'mx: \["\d+ ', f'mx: ["{preference} ', path.read_text()))
    began = time.monotonic()
    os.kill(up.pid, signal.SIGHUP)
    first = next(iter(PREFERENCES)).encode()
    wanted = preference.to_bytes(2, "big") + bytes([len(first)]) + first
    return _seconds_until(up.port, message(1, name, "MX"), wanted) - began


def _wait_for(file: Path) -> None:
    end_at = time.monotonic() + _PATIENCE_SECONDS
    while not file.exists():
        if time.monotonic() > end_at:
            raise RuntimeError(f"{file} was not written within {_PATIENCE_SECONDS} s")
        time.sleep(0.1)


def _change(primary: Primary, port: int) -> float:
    time.sleep(_PAUSE_SECONDS)
    address, told_at = primary.change(port)
    return (_until_address(port, address) - told_at) * 1000


def _until_address(port: int, address: str) -> float:
    """Poll until `www` in the transferred zone has the address; return the monotonic time."""
    return _seconds_until(port, message(1, f"www.{_FED}", "A"), socket.inet_aton(address))


def _seconds_until(port: int, query: bytes, wanted: bytes) -> float:
    """Poll until the answer contains the `wanted` bytes; return the monotonic time."""
    end_at = time.monotonic() + _PATIENCE_SECONDS
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(0.5)
        asking.connect(("127.0.0.1", port))
        while time.monotonic() < end_at:
            asking.send(query)
            try:
                reply = asking.recv(4096)
            except OSError:
                continue
            if wanted in reply:
                return time.monotonic()
            time.sleep(_POLL_SECONDS)
    raise RuntimeError(f"no answer contained {wanted!r} within {_PATIENCE_SECONDS} s")
