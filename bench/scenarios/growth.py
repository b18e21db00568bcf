"""Measures how CPU time and memory grow when the configuration is ten times as large."""

import os
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median
from typing import NamedTuple

from bench.measure.control import ask
from bench.measure.cpu import peak_bytes, spent, usage
from bench.measure.options import Options
from bench.measure.running import Running, started, workplace
from bench.report.tables import Section, markdown_table
from bench.servers.rrdns import variant

OVERRIDES = 6
# Longer than the server waits to combine changes, so that each override is published alone.
_PAUSE_SECONDS = 0.2
_NODES = "".join(f"  server{n}: {{primary: 192.0.2.{n}, secondary: 192.0.2.1{n}}}\n" for n in "123")


class Cost(NamedTuple):
    """CPU seconds, and the peak memory of all processes of the server."""

    seconds: float
    megabytes: float


def tenfold_input(options: Options) -> list[Section]:
    """Run a server with each kind of input at two sizes."""
    jobs: dict[str, tuple[int, Callable[[Options, int], Cost]]] = {
        "startup, by number of profiles": (300, _profiles),
        "startup, by number of ALIAS comments in a zone file": (2000, _alias_comments),
        "startup, by number of hosts": (400, _hosts),
        "override that affects all hosts, by number of hosts": (400, _override_of("server1")),
        "override that affects one host, by number of hosts": (
            400,
            _override_of("own.example.com"),
        ),
    }
    rows, figures = [], {"cpu": 0.0, "memory": 0.0}
    for name, (full_size, measure) in jobs.items():
        size = options.size(full_size, 10)
        small, large = measure(options, size), measure(options, 10 * size)
        cpu, memory = large.seconds / small.seconds, large.megabytes / small.megabytes
        figures = {"cpu": max(figures["cpu"], cpu), "memory": max(figures["memory"], memory)}
        rows.append(
            (
                *(name, f"{size:,} / {10 * size:,}"),
                *(f"{small.seconds:.3f} / {large.seconds:.3f}", f"{cpu:.1f}"),
                *(f"{small.megabytes:.0f} / {large.megabytes:.0f}", f"{memory:.1f}"),
            )
        )
    heads = ("operation", "sizes", "CPU, s", "ratio", "peak memory, MB", "ratio")
    lines = [
        f"One startup, or the median of {options.size(OVERRIDES, 2)} overrides, at each size. A"
        " ratio of 10 means linear growth.",
        "",
        *markdown_table(heads, rows),
    ]
    return [Section("growth", "Growth with ten times the input", lines, figures)]


def _profiles(options: Options, count: int) -> Cost:
    records = "{nameservers: [ns1.example.com.], mx: [10 mx1.example.com.]}"
    profiles = "".join(f"  p{n}: {records}\n" for n in range(count))
    domains = "".join(f"  - {{profile: p{n}, names: [shop{n}.test]}}\n" for n in range(count))
    return _start(options, profiles=profiles, domains=domains)


def _alias_comments(options: Options, count: int) -> Cost:
    head = "$ORIGIN shop.test.\n$TTL 60\n@ SOA ns1 hostmaster 1 2 3 4 5\n@ NS ns1.example.com.\n"
    comments = "".join(f"; www{n} 3600 IN ALIAS web.example.net.\n" for n in range(count))
    with workplace() as directory:
        file = Path(directory, "shop.test.zone")
        file.write_text(head + comments)
        return _start(options, domains=f'  - {{profile: default, zone_files: "{file}"}}\n')


def _host_lines(count: int) -> str:
    shared = "".join(f"      host{n}: {{role: primary}}\n" for n in range(count))
    return f"{shared}      own: {{addresses: [192.0.2.101, 192.0.2.102]}}\n"


def _hosts(options: Options, count: int) -> Cost:
    return _start(options, hosts=_host_lines(count))


def _start(options: Options, **settings: str) -> Cost:
    server = variant("rrdns", options.executor, answers=False, nodes=_NODES, **settings)
    with started([server]) as (one,):
        return Cost(usage(one.pid).seconds, peak_bytes(one.pid) / 1e6)


def _override_of(node: str) -> Callable[[Options, int], Cost]:
    def measure(options: Options, count: int) -> Cost:
        hosts = _host_lines(count)
        server = variant("rrdns", options.executor, answers=False, nodes=_NODES, hosts=hosts)
        with started([server]) as (one,):
            states = ["down", "auto"] * options.size(OVERRIDES // 2, 1)
            # The first request also imports the HTTP application.
            _override_seconds(one, node, "auto")
            seconds = median(_override_seconds(one, node, state) for state in states)
            return Cost(seconds, peak_bytes(one.pid) / 1e6)

    return measure


def _override_seconds(server: Running, node: str, state: str) -> float:
    before = usage(server.pid)
    ask(server.directory / "rrdns.sock", "PUT", f"/api/v1/nodes/{node}", {"state": state})
    time.sleep(_PAUSE_SECONDS)
    return spent(before, usage(server.pid), os.sysconf("SC_CLK_TCK"))
