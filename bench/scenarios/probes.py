"""Measures how many addresses one core can check, and what a scrape of /metrics then costs."""

import ipaddress
import time
from collections import defaultdict
from collections.abc import Iterable
from itertools import pairwise
from statistics import median

from bench.loads.smtp import Session, serving
from bench.measure.control import ask
from bench.measure.cpu import cpu_seconds, proportional_bytes
from bench.measure.options import Options
from bench.measure.running import Running, free_port, started, workplace
from bench.report.tables import Headline, Section, figure_table
from bench.servers.rrdns import NATIVE, variant

_ADDRESSES = 2_000
_INTERVAL_SECONDS = 3  # rrdns's default
_SETTLE_SECONDS = 10  # the first checks of all addresses come at once
_WINDOW_SECONDS = 27  # the mean interval of the transaction check
_POOL = 20  # nodes behind each host
_FIRST = int(ipaddress.IPv4Address("127.16.0.1"))
_SCRAPES = 3
_CACHE_SECONDS = 1.5  # after this time, the server's cached copy of /metrics has expired


def thousands_of_addresses(options: Options) -> list[Section]:
    """Let rrdns run its default checks on one core, against an SMTP server on the other."""
    count, port = options.size(_ADDRESSES, 100), free_port()
    hosts, nodes = hosts_and_nodes(count)
    server = variant(
        NATIVE, options.executor, answers=False, health=f"port: {port}", nodes=nodes, hosts=hosts
    )
    with (
        workplace() as directory,
        serving(options.smtp, port, log=directory / "sessions") as smtp,
        started([server]) as (one,),
    ):
        time.sleep(options.size(_SETTLE_SECONDS, 0))
        began, cpu_before = time.monotonic(), cpu_seconds(one.pid)
        time.sleep(options.size(_WINDOW_SECONDS, 2 * _INTERVAL_SECONDS + 1))
        seconds = time.monotonic() - began
        core = (cpu_seconds(one.pid) - cpu_before) / seconds
        sessions = [session for session in smtp.sessions() if session.ended >= began]
        scrapes = [_scrape(one) for _ in range(options.size(_SCRAPES, 1))]
        megabytes = proportional_bytes(one.pid) / 1e6
    fast = [session for session in sessions if not session.sent_mail]
    gaps = intervals(fast)
    late = sum(gap > _INTERVAL_SECONDS * 1.1 for gap in gaps) / len(gaps)
    scrape_seconds, scrape_bytes = map(median, zip(*scrapes, strict=True))
    capacity = f"{round(count / core, -2):,.0f}"
    values = {
        "addresses checked": f"{len({session.address for session in fast}):,} of {count:,}",
        "fast checks per second": f"{len(fast) / seconds:,.0f}",
        "transactions per second": f"{(len(sessions) - len(fast)) / seconds:,.0f}",
        "core usage": f"{core:.0%}",
        "addresses that would use the whole core, by extrapolation": capacity,
        "interval between fast checks, s: median, longest": f"{median(gaps):.2f}, {gaps[-1]:.2f}",
        "fast checks more than 10% late": f"{late:.2%}",
        "time to scrape /metrics, s": f"{scrape_seconds:.1f}",
        "size of /metrics, MB": f"{scrape_bytes / 1e6:.1f}",
        "memory, MB": f"{megabytes:.0f}",
    }
    lines = [
        f"rrdns runs its default checks on one core, and is watched for {seconds:.0f} s. The nodes"
        " are simulated and offer no TLS. The scrapes follow, on the same core and while the checks"
        " continue.",
        "",
        *figure_table(values),
    ]
    headline = Headline(
        f"Default checks of {count:,} addresses",
        {NATIVE: f"{core:.0%} of one core; a scrape takes {scrape_seconds:.1f} s"},
    )
    title = f"Health checks of {count:,} addresses"
    return [Section("probes", title, lines, {"late_percent": late * 100}, headlines=[headline])]


def hosts_and_nodes(count: int) -> tuple[str, str]:
    """Return the YAML lines for the hosts and the nodes of `count` addresses."""
    pools = [f"pool{number}" for number in range(1, -(-count // _POOL))]
    hosts = "".join(f"      {pool}: {{role: primary, pool: {pool}}}\n" for pool in pools)
    nodes = []
    for number in range(count):
        pool = ["default", *pools][number // _POOL]
        address = ipaddress.IPv4Address(_FIRST + number)
        # mx2 to mx4 need a node with the role `secondary`, so the first node has both roles.
        role = f"primary: {address}" + (f", secondary: {address}" if number == 0 else "")
        nodes.append(f"  node{number}: {{{role}, pool: {pool}}}\n")
    return hosts, "".join(nodes)


def intervals(sessions: Iterable[Session]) -> list[float]:
    """Return the intervals between consecutive sessions of each address, in ascending order."""
    ends = defaultdict(list)
    for session in sessions:
        ends[session.address].append(session.ended)
    return sorted(after - before for own in ends.values() for before, after in pairwise(own))


def _scrape(server: Running) -> tuple[float, int]:
    """Fetch /metrics, and return the seconds that it took and its size in bytes."""
    time.sleep(_CACHE_SECONDS)
    began = time.monotonic()
    text = ask(server.directory / "rrdns.sock", "GET", "/metrics")
    return time.monotonic() - began, len(text)
