"""Measures reloads of a server with many domains: duration, memory growth and DNS latency.

The domain files are written in advance, so that writing them does not disturb the measurement.
"""

import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import Answered
from bench.loads.names import questions
from bench.measure.control import ask
from bench.measure.cpu import resident_bytes
from bench.measure.options import Options
from bench.measure.running import Running, workplace
from bench.report.tables import p99_us, with_spread

CHANGES = 1_000
_FILES = 4
_ASKED = 10_000
# Memory is stable only after the allocator has been through a few reloads.
_SETTLED_AFTER = 10


@dataclass(frozen=True, slots=True)
class Reloads:
    """The duration of each reload in seconds, and the resident bytes after it.

    `quiet` has the rounds of queries without reloads, and `busy` those during reloads.
    """

    seconds: Sequence[float]
    sizes: Sequence[int]
    quiet: Sequence[Answered]
    busy: Sequence[Answered]

    @property
    def growth(self) -> float:
        """The ratio of memory at the end to memory after the first few reloads."""
        settled = self.sizes[min(_SETTLED_AFTER, len(self.sizes) // 2)]
        return median(self.sizes[-3:]) / settled


def measure(options: Options, server: Running, names: Sequence[str], count: int) -> Reloads:
    """Reload rrdns at least `count` times with changed domains, partly under load."""
    changes = min(CHANGES, len(names) // 2)
    kept = names[:-changes]
    seconds: list[float] = []
    sizes: list[int] = []
    files = [_written(server.directory, kept, changes, number) for number in range(_FILES)]

    def reload() -> None:
        _put(files[len(seconds) % _FILES], server.directory / "domains.txt")
        began = time.monotonic()
        ask(server.directory / "rrdns.sock", "POST", "/api/v1/reload")
        seconds.append(time.monotonic() - began)
        sizes.append(resident_bytes(server.pid))

    with workplace() as directory:
        stream = Stream(options.seconds, options.clients, rate=float(options.rate))
        messages = write_messages(directory, questions(kept, min(_ASKED, len(kept))))
        load = partial(client.drive, stream, options.client, messages)
        quiet = [load(server.port) for _ in range(options.rounds)]
        with _again_and_again(reload):
            busy = [load(server.port) for _ in range(options.rounds)]
    while len(seconds) < count:
        reload()
    return Reloads(seconds, sizes, quiet, busy)


def rows_of(reloads: Reloads) -> dict[str, str]:
    """Return the table rows for the reloads, as labels and values."""
    count = len(reloads.seconds)
    rows = {
        f"reload with {CHANGES:,} changes, s (median of {count})": with_spread(reloads.seconds),
        "memory after all reloads, ratio to after the first few": f"{reloads.growth:.3f}",
    }
    for kind, rounds in (("without", reloads.quiet), ("during continuous", reloads.busy)):
        rate = median(one.sent / one.seconds for one in rounds)
        lost = sum(one.lost for one in rounds) / sum(one.sent for one in rounds)
        rows[f"p99 latency at {rate:,.0f} queries/s {kind} reloads, µs"] = (
            f"{with_spread(p99_us(rounds), 0)}, {lost:.2%} lost"
        )
    return rows


def _written(directory: Path, kept: Sequence[str], changes: int, number: int) -> Path:
    path = directory / f"domains.{number}.txt"
    fresh = (f"customer-{number}-{index}.example.org\n" for index in range(changes))
    path.write_text("".join(f"{name}\n" for name in kept) + "".join(fresh))
    return path


def _put(path: Path, place: Path) -> None:
    link = place.with_suffix(".next")
    os.link(path, link)
    link.replace(place)


@contextmanager
def _again_and_again(work: Callable[[], None]) -> Iterator[None]:
    """Call `work` repeatedly in a thread while the block runs, and re-raise its exception."""
    ending = threading.Event()
    failures: list[Exception] = []

    def run() -> None:
        while not ending.is_set() and not failures:
            try:
                work()
            except Exception as error:
                failures.append(error)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        ending.set()
        thread.join()
    if failures:
        raise failures[0]
