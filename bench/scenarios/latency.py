"""Measures UDP latency at half of each server's maximum query rate."""

from collections.abc import Mapping, Sequence
from functools import partial
from statistics import median

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES, Answered
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import started, workplace
from bench.report.tables import Section, display, markdown_table, p99_us, with_spread
from bench.servers.gdnsd import GDNSD
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.rrdns import variant

_HIGHEST_ROUNDS = 3
# A single stall of the machine decides a round's 99th percentile, so more rounds are needed.
_MORE_ROUNDS = 3
_SUBJECT = "rrdns"


def at_half_of_the_maximum(options: Options) -> list[Section]:
    """Find each server's maximum rate, then measure at half of it and at one common rate."""
    servers = [variant(_SUBJECT, options.executor), *options.chosen([NSD, KNOT, GDNSD])]
    with workplace() as directory, started(servers) as up:
        messages = write_messages(directory, QUERIES)
        full = Stream(options.seconds / 2, options.clients)
        seen: dict[str, list[float]] = {one.name: [] for one in up}
        for one in in_turn(up, _HIGHEST_ROUNDS):
            seen[one.name].append(client.drive(full, options.client, messages, one.port).rate)
        highest = {name: median(rates) for name, rates in seen.items()}
        kinds = {
            "own": {name: rate / 2 for name, rate in highest.items()},
            "equal": dict.fromkeys(highest, _common(highest) / 2),
        }
        rounds: dict[str, dict[str, list[Answered]]] = {
            kind: {one.name: [] for one in up} for kind in kinds
        }
        for one in in_turn(up, options.rounds * options.size(_MORE_ROUNDS, 1)):
            for kind, rates in kinds.items():
                stream = Stream(options.seconds, options.clients, rate=rates[one.name])
                drive = partial(client.drive, stream, options.client, messages)
                rounds[kind][one.name].append(drive(one.port))
    heads = ("server", "load", "queries/s", "p50, µs", "p99, µs", "lost")
    rows = [
        (display(name), label, f"{kinds[kind][name]:,.0f}", *_cells(rounds[kind][name]))
        for kind, label in (("own", "half of its maximum"), ("equal", "common rate"))
        for name in highest
    ]
    lines = [
        "Each server gets half of its own maximum rate, and then a common rate: half of the maximum"
        " of rrdns or NSD, whichever is lower. The load generator limits the maximum of the fastest"
        " servers. Lost queries are not part of the percentiles."
        f" Medians of {len(rounds['own'][_SUBJECT])} rounds.",
        "",
        *markdown_table(heads, rows, 2),
    ]
    samples = {}
    if NSD.name in highest:
        ratios = samples[f"p99equal/{NSD.name}"] = p99_ratios(rounds["equal"], _SUBJECT, NSD.name)
        lines += ["", f"At the common rate, rrdns's p99 ratio to NSD is {with_spread(ratios)}."]
    return [Section("latency", "UDP latency", lines).with_samples(samples)]


def p99_ratios(rounds: Mapping[str, Sequence[Answered]], ours: str, theirs: str) -> list[float]:
    """Return the ratio of our p99 latency to theirs, for each pair of rounds."""
    return [
        our.p99_seconds / their.p99_seconds
        for our, their in zip(rounds[ours], rounds[theirs], strict=True)
    ]


def _common(highest: Mapping[str, float]) -> float:
    return min(highest[_SUBJECT], highest.get(NSD.name, highest[_SUBJECT]))


def _cells(rounds: Sequence[Answered]) -> list[str]:
    lost = sum(one.lost for one in rounds) / sum(one.sent for one in rounds)
    return [
        f"{median(one.p50_seconds for one in rounds) * 1e6:,.0f}",
        with_spread(p99_us(rounds), 0),
        f"{lost:.2%}",
    ]
