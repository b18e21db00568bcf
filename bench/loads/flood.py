"""Sends a UDP flood at a fixed rate, and prints the counts of queries and answers as JSON.

Unlike dnsperf, this program does not slow down when answers are missing. The benchmark runs it
alongside a dnsperf that sends ordinary queries.
"""

import argparse
import contextlib
import json
import socket
import subprocess
import sys
import time
from dataclasses import dataclass

from bench.loads.messages import misses
from bench.measure.cores import load_cpu, pinned

_SOCKETS = 10
_TICK_SECONDS = 0.001
_DRAIN_SECONDS = 0.2


@dataclass(frozen=True, slots=True)
class Flood:
    """The result of a flood: queries sent, answers received, and its duration."""

    sent: int
    answered: int
    seconds: float


def run(port: int, rate: int, seconds: float) -> Flood:
    """Send unusual and malformed queries at `rate` per second, then wait briefly for answers."""
    sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(_SOCKETS)]
    for one in sockets:
        one.connect(("127.0.0.1", port))
        one.setblocking(False)
    packets = misses()
    sent = answered = 0
    began = time.monotonic()
    while (elapsed := time.monotonic() - began) < seconds:
        due = int(elapsed * rate)
        while sent < due:
            # A query that does not fit into the socket buffer is lost, as on a real network.
            with contextlib.suppress(OSError):
                sockets[sent % _SOCKETS].send(packets[sent % len(packets)])
            sent += 1
        answered += _read(sockets)
        time.sleep(_TICK_SECONDS)
    took = time.monotonic() - began
    time.sleep(_DRAIN_SECONDS)
    answered += _read(sockets)
    for one in sockets:
        one.close()
    return Flood(sent, answered, took)


def _read(sockets: list[socket.socket]) -> int:
    count = 0
    for one in sockets:
        try:
            while True:
                one.recv(4096)
                count += 1
        except OSError:
            continue
    return count


class Flooding:
    """A flood that runs in a separate process on the load generator's core."""

    def __init__(self, port: int, rate: int, seconds: float) -> None:
        self._seconds = seconds
        self._process = subprocess.Popen(
            [
                *(*pinned(load_cpu()), sys.executable, "-m", "bench.loads.flood"),
                *(str(port), str(rate), str(seconds)),
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def result(self) -> Flood:
        """Wait for the flood to finish and return its counts; raises RuntimeError if it fails."""
        with self._process:
            try:
                output, errors = self._process.communicate(timeout=self._seconds + 30)
            finally:
                self._process.kill()
        if self._process.returncode != 0:
            raise RuntimeError(f"the flood failed: {errors}")
        return Flood(**json.loads(output))


def main() -> None:
    """Run from the command line and print the figures as JSON."""
    parser = argparse.ArgumentParser(prog="python -m bench.loads.flood", description=__doc__)
    parser.add_argument("port", type=int)
    parser.add_argument("rate", type=int, help="queries per second")
    parser.add_argument("seconds", type=float)
    options = parser.parse_args()
    flood = run(options.port, options.rate, options.seconds)
    json.dump(
        {"sent": flood.sent, "answered": flood.answered, "seconds": flood.seconds}, sys.stdout
    )


if __name__ == "__main__":
    main()
