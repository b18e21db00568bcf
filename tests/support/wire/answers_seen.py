"""Polls a server's answers rapidly, to record when each address disappears and returns."""

import ipaddress
import struct
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from support.machines.netns import Namespace
from support.waiting import join
from support.wire.queries import make_query, opt

_PAUSE_SECONDS = 0.02
_RECORD = struct.Struct("!xxHxxxxxxH")


class AnswersSeen:
    """The history of one name's answers; `changes` has the times at which each address changed.

    Times are monotonic seconds. An address starts as absent. `took` has the latency of each answer.
    """

    def __init__(self, name: str, pause_seconds: float = _PAUSE_SECONDS) -> None:
        self.changes: dict[str, list[tuple[float, bool]]] = {}
        self.took: list[float] = []
        self._pause_seconds = pause_seconds
        self.asked = 0
        self.unanswered = 0
        self._queries = [
            make_query(name, rrtype, tail=opt(), ident=ident)
            for ident, rrtype in enumerate(("A", "AAAA"))
        ]
        self._present: list[frozenset[str]] = [frozenset(), frozenset()]

    def now(self) -> frozenset[str]:
        """Return the addresses of the latest answers."""
        return self._present[0] | self._present[1]

    def ask_until(self, stop: threading.Event, ask: Callable[[bytes], bytes | None]) -> None:
        """Query A and AAAA repeatedly until `stop` is set."""
        while not stop.wait(self._pause_seconds):
            for index, query in enumerate(self._queries):
                began = time.monotonic()
                reply = ask(query)
                self.took.append(time.monotonic() - began)
                self.asked += 1
                if reply is None:
                    self.unanswered += 1
                    continue
                self._note(index, frozenset(addresses(reply)), time.monotonic())

    def _note(self, index: int, answered: frozenset[str], at: float) -> None:
        for address in answered ^ self._present[index]:
            self.changes.setdefault(address, []).append((at, address in answered))
        self._present[index] = answered


def addresses(reply: bytes) -> Iterator[str]:
    """Yield the addresses of an answer section whose records have compressed owner names."""
    place = 12
    while reply[place]:
        place += 1 + reply[place]
    place += 5
    for _ in range(int.from_bytes(reply[6:8], "big")):
        assert reply[place] >= 0xC0
        rrtype, length = _RECORD.unpack_from(reply, place)
        place += _RECORD.size
        if rrtype in (1, 28):
            yield str(ipaddress.ip_address(reply[place : place + length]))
        place += length


@contextmanager
def watching(
    inside: Namespace, server: str, name: str, pause_seconds: float = _PAUSE_SECONDS
) -> Iterator[AnswersSeen]:
    """Watch the answers of a server inside a namespace, on port 53, while the block runs."""
    seen = AnswersSeen(name, pause_seconds)
    stop = threading.Event()
    with inside.open_socket() as asker:
        asker.connect((server, 53))
        asker.settimeout(60)

        def ask(query: bytes) -> bytes | None:
            asker.send(query)
            try:
                # Skip late replies to earlier queries that timed out.
                while (reply := asker.recv(4096))[:2] != query[:2]:
                    pass
            except TimeoutError:
                return None
            return reply

        thread = threading.Thread(target=seen.ask_until, args=(stop, ask), daemon=True)
        thread.start()
        try:
            yield seen
        finally:
            stop.set()
            join(thread)
