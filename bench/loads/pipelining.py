"""A TCP client that pipelines (RFC 7766, section 6.2.1.1), with many queries in one write.

dnsperf writes each query separately, so over TCP it mostly measures its own system calls. This
client keeps a fixed number of queries in flight on each connection: after each read, it sends as
many queries as it received answers. It prints its results as JSON.
"""

import argparse
import json
import selectors
import socket
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack
from itertools import accumulate
from pathlib import Path

from bench.loads.dnsperf import Answered
from bench.loads.messages import framed, message, read_queries
from bench.measure.cores import load_cpu, pinned

_RECEIVE_BYTES = 256 * 1024
_REPLY_BYTES = 4096
_STALL_SECONDS = 5.0
NOERROR = 0


class Connection:
    """One connection that cycles through `queries`, and counts the answers by RCODE.

    All queries are sent at the start, so their number is the number in flight.
    """

    def __init__(self, port: int, queries: Sequence[bytes]) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=_STALL_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.codes: Counter[int] = Counter()
        self.sent = 0
        self.missing = 0
        self._depth = len(queries)
        self._rest = b""
        # Store the queries twice, so that a run of them that wraps around is still one slice.
        circle = [framed(query) for query in queries] * 2
        self._circle = b"".join(circle)
        self._starts = list(accumulate(map(len, circle), initial=0))

    def ask(self, count: int) -> None:
        """Send the next `count` queries in one write; `count` must not exceed the list's length."""
        first = self.sent % self._depth
        self.socket.sendall(self._circle[self._starts[first] : self._starts[first + count]])
        self.sent += count
        self.missing += count

    def read(self) -> int:
        """Read the available data, and return the number of answers that it completed."""
        received = self.socket.recv(_RECEIVE_BYTES)
        if not received:
            raise ConnectionError("the server closed the connection")
        data = self._rest + received
        at = count = 0
        while at + 2 <= len(data):
            after = at + 2 + (data[at] << 8 | data[at + 1])
            if after > len(data):
                break
            self.codes[data[at + 5] & 15] += 1
            count += 1
            at = after
        self._rest = data[at:]
        self.missing -= count
        return count


def run(port: int, queries: Sequence[bytes], connections: int, seconds: float) -> dict[str, object]:
    """Send queries for `seconds`, wait for the last answers, and return the counts.

    Raises TimeoutError if the answers stall, and ConnectionError if the server closes a connection.
    """
    with ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        peers = [Connection(port, queries) for _ in range(connections)]
        for peer in peers:
            stack.enter_context(peer.socket)
            selector.register(peer.socket, selectors.EVENT_READ, peer)
        began = time.monotonic()
        for peer in peers:
            peer.ask(len(queries))
        while any(peer.missing for peer in peers):
            ready = selector.select(_STALL_SECONDS)
            if not ready:
                raise TimeoutError(f"no answer for {_STALL_SECONDS:g} s")
            goes_on = time.monotonic() - began < seconds
            for key, _ in ready:
                answered = key.data.read()
                if goes_on and answered:
                    key.data.ask(answered)
        took = time.monotonic() - began
    codes: Counter[int] = Counter()
    for peer in peers:
        codes.update(peer.codes)
    return {"sent": sum(peer.sent for peer in peers), "codes": codes, "seconds": took}


def run_anew(port: int, queries: Sequence[bytes], seconds: float) -> dict[str, object]:
    """Open a new connection for each query, as resolvers do after a truncated answer.

    One connection per entry of `queries` is open at a time. Raises the same errors as `run`.
    """
    codes: Counter[int] = Counter()
    asked = list(map(framed, queries))
    began = time.monotonic()
    while time.monotonic() - began < seconds:
        peers = []
        for query in asked:
            # Keep this loop minimal: a slow client would let the server sleep between queries.
            peer = socket.socket()
            peer.settimeout(_STALL_SECONDS)
            peer.connect(("127.0.0.1", port))
            peer.sendall(query)
            peers.append(peer)
        for peer in peers:
            with peer:
                reply = b""
                while len(reply) < 2 or len(reply) < 2 + (reply[0] << 8 | reply[1]):
                    received = peer.recv(_REPLY_BYTES)
                    if not received:
                        raise ConnectionError("the server closed the connection")
                    reply += received
                codes[reply[5] & 15] += 1
    return {"sent": codes.total(), "codes": codes, "seconds": time.monotonic() - began}


def drive(
    queries: Path, connections: int, depth: int, seconds: float, port: int, *, anew: bool = False
) -> Answered:
    """Run this module as a program on the load generator's core; raises RuntimeError on failure."""
    command = [
        *(
            *pinned(load_cpu()),
            sys.executable,
            "-m",
            "bench.loads.pipelining",
            str(port),
            str(queries),
        ),
        *("--connections", str(connections), "--depth", str(depth), "--seconds", str(seconds)),
        *(["--anew"] if anew else []),
    ]
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=seconds + 30, check=False
    )
    if done.returncode != 0:
        raise RuntimeError(f"the pipelining client failed: {done.stderr}")
    seen = json.loads(done.stdout)
    completed = sum(seen["codes"].values())
    return Answered(
        sent=seen["sent"],
        completed=completed,
        lost=seen["sent"] - completed,
        good=seen["codes"].get(str(NOERROR), 0),
        seconds=seen["seconds"],
    )


def main() -> None:
    """Run from the command line and print the figures as JSON."""
    parser = argparse.ArgumentParser(prog="python -m bench.loads.pipelining", description=__doc__)
    parser.add_argument("port", type=int)
    parser.add_argument("queries", type=Path, help="a file with one name and type per line")
    parser.add_argument("--connections", type=int, default=4)
    parser.add_argument("--depth", type=int, default=100, help="queries in flight per connection")
    parser.add_argument("--seconds", type=float, default=3.0)
    parser.add_argument("--anew", action="store_true", help="connect for each query")
    options = parser.parse_args()
    asked = read_queries(options.queries)
    queries = [message(ident, *asked[ident % len(asked)]) for ident in range(options.depth)]
    seen = (
        run_anew(options.port, queries, options.seconds)
        if options.anew
        else run(options.port, queries, options.connections, options.seconds)
    )
    json.dump(seen, sys.stdout)


if __name__ == "__main__":
    main()
