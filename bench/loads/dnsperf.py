"""Runs dnsperf with a list of queries, and parses its statistics."""

import random
import re
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from bench.measure.cores import load_cpu, pinned

QUERIES = (
    ("mx1.example.com", "A"),
    ("mx2.example.com", "A"),
    ("mx3.example.com", "A"),
    ("mx4.example.com", "A"),
    ("customer.test", "MX"),
)
TIMEOUT_SECONDS = 1
MIN_LINES = 10_000


@dataclass(frozen=True, slots=True)
class Load:
    """The settings of dnsperf: at most `outstanding` queries in flight from `clients` sockets.

    `rate` is a fixed number of queries per second; None sends as fast as answers arrive. `expected`
    is the RCODE of a valid answer.
    """

    seconds: float
    clients: int
    outstanding: int
    rate: int | None = None
    transport: str = "udp"
    expected: str = "NOERROR"

    def command(self, dnsperf: str, port: int, queries: Path) -> list[str]:
        """Return the command line that loads the given port of 127.0.0.1."""
        pace = [] if self.rate is None else ["-Q", str(self.rate)]
        return [
            *(dnsperf, "-m", self.transport, "-s", "127.0.0.1", "-p", str(port)),
            *("-d", str(queries), "-l", f"{self.seconds:g}", "-c", str(self.clients)),
            *("-q", str(self.outstanding), "-T", "1", "-t", str(TIMEOUT_SECONDS), *pace),
        ]


@dataclass(frozen=True, slots=True)
class Answered:
    """A load generator's results for one round; `good` counts answers with the expected RCODE.

    `latency_seconds` is the mean. `load_cpu_seconds` is the load generator's own CPU time. A value
    that was not measured is 0.
    """

    sent: int
    completed: int
    lost: int
    good: int
    seconds: float
    latency_seconds: float = 0.0
    load_cpu_seconds: float = 0.0

    @property
    def rate(self) -> float:
        """Answered queries per second."""
        return self.completed / self.seconds


def parse(output: str, expected: str = "NOERROR") -> Answered:
    """Parse dnsperf's statistics; raises ValueError if they are missing."""

    def number(label: str) -> float:
        line = re.search(rf"^\s*{re.escape(label)}:\s+([\d.]+)", output, re.MULTILINE)
        if line is None:
            raise ValueError(f"dnsperf's output has no {label!r}:\n{output[-2000:]}")
        return float(line[1])

    good = re.search(rf"^\s*Response codes:.*?\b{expected} (\d+)", output, re.MULTILINE)
    return Answered(
        sent=int(number("Queries sent")),
        completed=int(number("Queries completed")),
        lost=int(number("Queries lost")),
        good=int(good[1]) if good else 0,
        seconds=number("Run time (s)"),
        latency_seconds=number("Average Latency (s)"),
    )


def write_queries(
    directory: Path, queries: Sequence[tuple[str, str]] = QUERIES, file: str = "queries.txt"
) -> Path:
    """Write (name, type) pairs in dnsperf's text format, and return the path.

    A short list is repeated, because rewinding the file slows dnsperf down.
    """
    path = directory / file
    times = -(-MIN_LINES // len(queries))
    path.write_text("".join(f"{name} {rrtype}\n" for name, rrtype in queries) * times)
    return path


def random_names(count: int, parents: Sequence[str], seed: int = 1) -> list[tuple[str, str]]:
    """Return queries for names that do not exist, below each of `parents` in turn."""
    source = random.Random(seed)
    return [
        (f"{source.getrandbits(48):x}.{parents[index % len(parents)]}", "A")
        for index in range(count)
    ]


def drive(load: Load, dnsperf: str, queries: Path, port: int) -> Answered:
    """Run dnsperf on the load generator's core; raises RuntimeError if it fails."""
    command = [*pinned(load_cpu()), *load.command(dnsperf, port, queries)]
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=load.seconds + 30, check=False
    )
    if done.returncode != 0:
        raise RuntimeError(f"dnsperf failed: {done.stderr or done.stdout}")
    return parse(done.stdout, load.expected)
