"""Measures ordinary queries during a flood of misses (queries without a precompiled answer)."""

import re
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from bench.loads.dnsperf import Answered
from bench.loads.flood import Flood, Flooding
from bench.measure.control import ask
from bench.measure.running import Round, Running
from bench.report.tables import display, markdown_table

_START_SECONDS = 0.5  # time for the flood's Python process to start
_OVERLAP_SECONDS = 1.0  # the flood starts before the ordinary queries and ends after them


@dataclass(frozen=True, slots=True)
class Flooded:
    """One round of ordinary queries (`good`), and the flood during that round, if any.

    `dropped` is the number of flood queries that rrdns reports as dropped; None for other servers.
    """

    good: Round
    flood: Flood | None
    dropped: int | None


def measure(server: Running, good: Callable[[int], Answered], seconds: float, rate: int) -> Flooded:
    """Run one round of ordinary queries during a flood of `rate` queries/s (0 for no flood)."""
    before = _dropped(server.directory / "rrdns.sock")
    seen: list[Flood] = []

    def drive(port: int) -> Answered:
        if not rate:
            return good(port)
        flooding = Flooding(port, rate, seconds + _OVERLAP_SECONDS)
        time.sleep(_START_SECONDS)
        answered = good(port)
        seen.append(flooding.result())
        return answered

    measured = server.observe(drive)
    after = _dropped(server.directory / "rrdns.sock")
    dropped = None if before is None or after is None else after - before
    return Flooded(measured, seen[0] if seen else None, dropped)


def _dropped(control: Path) -> int | None:
    """Return how many flood queries rrdns has dropped, or None if it has no control socket here."""
    if not control.exists():
        return None
    return dropped_in(ask(control, "GET", "/metrics"))


def dropped_in(metrics: str) -> int:
    """Return the number of queries dropped from the miss queue, from rrdns's metrics text."""
    line = r'^rrdns_dns_dropped_total\{reason="miss_queue"\} (\S+)'
    sample = re.search(line, metrics, re.MULTILINE)
    return int(float(sample[1])) if sample else 0


def flood_table(rounds: Mapping[str, Mapping[str, Sequence[Flooded]]]) -> list[str]:
    """Return a Markdown table with two rows per server: without and with the flood.

    A flood query that was neither answered nor counted as dropped was either ignored by the server
    or lost in a socket buffer.
    """
    heads = [
        *("server", "flood", "ordinary answers/s", "ordinary lost", "mean latency, ms"),
        *("cores used", "flood sent/s", "flood answered/s", "dropped by rrdns/s"),
    ]
    rows = []
    for name, by_kind in rounds.items():
        for kind, own in by_kind.items():
            good = [one.good.answered for one in own]
            cells = [
                *(display(name), kind, f"{median(one.rate for one in good):,.0f}"),
                f"{median(one.lost / one.sent for one in good):.2%}",
                f"{median(one.latency_seconds for one in good) * 1000:.2f}",
                f"{median(map(_cores, own)):.2f}",
                _median_rate([(one.flood, one.flood.sent) for one in own if one.flood]),
                _median_rate([(one.flood, one.flood.answered) for one in own if one.flood]),
                _median_rate(
                    [
                        (one.flood, one.dropped)
                        for one in own
                        if one.flood and one.dropped is not None
                    ]
                ),
            ]
            rows.append(cells)
    if all(row[-1] == "-" for row in rows):
        heads, rows = heads[:-1], [row[:-1] for row in rows]
    return markdown_table(heads, rows, 2)


def kept(by_kind: Mapping[str, Sequence[Flooded]]) -> float:
    """Return the median ratio of ordinary answers during a flood to those without one."""
    return median(
        flooded.good.answered.completed / quiet.good.answered.completed
        for flooded, quiet in zip(by_kind["yes"], by_kind["no"], strict=True)
    )


def _median_rate(counts: Sequence[tuple[Flood, int]]) -> str:
    if not counts:
        return "-"
    return f"{median(count / flood.seconds for flood, count in counts):,.0f}"


def _cores(one: Flooded) -> float:
    seconds = one.good.answered.seconds if one.flood is None else one.flood.seconds
    return one.good.cpu_seconds / seconds
