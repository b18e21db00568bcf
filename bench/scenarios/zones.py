"""Times each step of publishing a change to one zone among many."""

import time
from collections.abc import Mapping
from dataclasses import dataclass, replace

from bench.measure.options import Options
from bench.report.tables import Section, markdown_table, with_spread
from rrdns.executor.python import PythonExecutor
from rrdns.model.hosts import Host, Member
from rrdns.model.index import index_of
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import NS, TXT, A
from rrdns.model.settings import Config, Endpoint, Limits, ServerSettings
from rrdns.model.targets import ProbeSettings, Target
from rrdns.model.zone_map import ZoneMap, with_own
from rrdns.model.zones import Contents, RRset, Soa, Zone
from rrdns.selection.snapshot import make_snapshot
from rrdns.table.compiler import compile_table

ZONES = 10_000
CHANGES = 50


@dataclass(frozen=True, slots=True)
class Publish:
    """The seconds that each step of publishing one change took."""

    snapshot: float
    table: float
    python: float
    native: float


def one_changed_zone(options: Options) -> list[Section]:
    """Change one zone after another, and publish each change."""
    found = measure(options.size(ZONES, 200), options.size(CHANGES, 3), options.executor)
    python = [(one.snapshot + one.table + one.python) * 1e3 for one in found]
    native = [one.native * 1e3 for one in found]
    steps: Mapping[str, list[float]] = {
        "build the snapshot": [one.snapshot * 1e3 for one in found],
        "compile the answer table": [one.table * 1e3 for one in found],
        "switch the Python executor to it": [one.python * 1e3 for one in found],
        "total with the Python executor": python,
        "additional time for the native executor": native,
    }
    rows = [(step, with_spread(times), f"{max(times):.2f}") for step, times in steps.items()]
    lines = [
        f"{len(found)} changes, timed by calling rrdns's functions directly, without a server.",
        "",
        *markdown_table(("step", "median, ms", "longest, ms"), rows),
    ]
    title = f"Publishing a change to one of {options.size(ZONES, 200):,} zones"
    return [Section("zones", title, lines).with_samples({"python_ms": python, "native_ms": native})]


def measure(zones: int, changes: int, executor: str) -> list[Publish]:
    """Publish `changes` of one zone among `zones`; `executor` is native or python."""
    config = _configuration(zones)
    snapshot = make_snapshot(config, {})
    table = compile_table(snapshot, 1)
    python, native = PythonExecutor(table), None
    if executor != "python":
        from rrdns.executor._native import NativeExecutor, NativeTable

        made = NativeTable(table)
        native = NativeExecutor(made)
    found = []
    apexes = list(config.zones)
    for number in range(changes):
        apex = apexes[number * 7919 % zones]
        later = _later(config.zones[apex])
        config = replace(config, zones=with_own(config.zones, {apex: later}))
        index = index_of(config)
        started = time.perf_counter()
        snapshot = make_snapshot(config, {}, previous=snapshot, index=index)
        selected = time.perf_counter()
        table = compile_table(snapshot, number + 2, table)
        compiled = time.perf_counter()
        python.adopt(table)
        adopted = ended = time.perf_counter()
        if native is not None:
            made = NativeTable(table, made)
            native.adopt(made)
            ended = time.perf_counter()
        spent = selected - started, compiled - selected, adopted - compiled, ended - adopted
        found.append(Publish(*spent))
    return found


def _later(zone: Zone) -> Zone:
    """Return the zone with the next serial, which changes all of its negative answers."""
    soa = replace(zone.contents.soa, serial=zone.contents.soa.serial + 1)
    return replace(zone, contents=replace(zone.contents, soa=soa))


def _configuration(zones: int) -> Config:
    members = tuple(
        Member(f"server{number}", "primary", Target(f"192.0.2.{number}", ProbeSettings()))
        for number in range(1, 5)
    )
    made = [_zone(number, members) for number in range(zones)]
    return Config(
        path="/rrdns.yaml",
        sha256="",
        server=ServerSettings((Endpoint("127.0.0.1", 53),), None, "/control"),
        limits=Limits(),
        probe_concurrency=1,
        nodes=(),
        zones=ZoneMap({zone.apex: zone for zone in made}),
        profiles={},
        domains={},
    )


def _zone(number: int, members: tuple[Member, ...]) -> Zone:
    """Return a zone with a name server, a website and a host."""
    apex: Name = from_text(f"zone{number}.example.")
    server = b"\3ns1" + apex
    rrsets = {
        b"": {NS: RRset(NS, 3600, (server,)), TXT: RRset(TXT, 3600, (b"\x0bv=spf1 -all",))},
        b"\3ns1": {A: RRset(A, 3600, (bytes([198, 51, 100, 53]),))},
        b"\3www": {A: RRset(A, 3600, (bytes([192, 0, 2, 80]),))},
    }
    soa = Soa(server, b"\x0ahostmaster" + apex, False, 1, 7200, 900, 1209600, 60, 3600)
    host = Host(b"\2mx" + apex, members, rank=number)
    return Zone(apex, Contents(soa, rrsets, {b"\2mx": host}))
