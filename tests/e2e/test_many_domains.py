"""Reloads of many filtered domains are atomic, lose no query and leak no memory."""

import signal
import socket
from collections.abc import Iterator, Sequence
from pathlib import Path
from threading import Event, Thread

import pytest
from support.servers.serving import serving
from support.waiting import join, wait_until
from support.wire.queries import make_query
from support.worlds.tables import rcode

from bench.measure.cpu import resident_bytes

COUNT = 100_000
CHANGED = 1000
NOERROR, REFUSED = 0, 5


@pytest.fixture
def listed(path: Path) -> Path:
    """Make the configuration read its domains from a file, and return that file's path."""
    path.write_text(path.read_text().replace("names: [customer.test]", "file: domains.txt"))
    return path.parent / "domains.txt"


def _write(listed: Path, names: Sequence[str]) -> None:
    # Replace the file atomically, as an operator's script should.
    new_list = listed.with_suffix(".new")
    new_list.write_text("".join(f"{name}\n" for name in names))
    new_list.rename(listed)


class _Asker(Thread):
    """Queries the same names repeatedly, one at a time, and records when the answers change."""

    def __init__(self, port: int, names: Sequence[str]) -> None:
        super().__init__(daemon=True)
        self.stopping = Event()
        self.rounds: list[tuple[int, ...]] = []
        self.lost = 0
        self._packets = [make_query(f"{name}.", "MX") for name in names]
        self._port = port

    def run(self) -> None:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
            asker.settimeout(60)
            asker.connect(("127.0.0.1", self._port))
            while not self.stopping.wait(0.001):
                said = tuple(self._one(asker, packet) for packet in self._packets)
                if self.rounds[-1:] != [said]:
                    self.rounds.append(said)

    def _one(self, asker: socket.socket, packet: bytes) -> int:
        asker.send(packet)
        try:
            return rcode(asker.recv(4096))
        except TimeoutError:
            self.lost += 1
            return -1


@pytest.fixture
def asked(port: int) -> Iterator[list[_Asker]]:
    """A list for query clients, which are stopped even if the test fails."""
    askers: list[_Asker] = []
    yield askers
    for asker in askers:
        asker.stopping.set()
        join(asker)


@pytest.mark.parametrize("executor", ["auto", "python"])
def test_a_reload_with_1000_changes_answers_from_the_old_set_until_the_new_one_is_whole(
    path: Path, listed: Path, port: int, asked: list[_Asker], executor: str
) -> None:
    path.write_text(path.read_text().replace("server:\n", f"server:\n  executor: {executor}\n"))
    names = [f"customer{number}.test" for number in range(COUNT)]
    _write(listed, names)
    changed = range(0, COUNT, COUNT // CHANGED)
    places = (changed[0], changed[CHANGED // 2], changed[-1])
    gone = [names[place] for place in places]
    for place in changed:
        names[place] = f"new{place}.test"
    new = [names[place] for place in places]
    with serving(path) as server:
        asker = _Asker(port, [*gone, "customer1.test", *new])
        asked.append(asker)
        asker.start()
        wait_until(lambda: asker.rounds, 20, "the first answers")
        _write(listed, names)
        server.send(signal.SIGHUP)
        server.wait_for_output("reloaded sha256")
        after = (REFUSED, REFUSED, REFUSED, NOERROR, NOERROR, NOERROR, NOERROR)
        wait_until(lambda: asker.rounds[-1] == after, 20, "the new set")
        asker.stopping.set()
        join(asker)
    assert asker.lost == 0
    before = (NOERROR, NOERROR, NOERROR, NOERROR, REFUSED, REFUSED, REFUSED)
    assert asker.rounds[0] == before
    assert asker.rounds[-1] == after
    # At most one round of queries spans the reload, and in it the old answers precede the new ones.
    assert len(asker.rounds) <= 3
    for said in asker.rounds[1:-1]:
        assert said in [before[:count] + after[count:] for count in range(len(before))]


@pytest.mark.slow
def test_30_reloads_keep_no_memory(path: Path, listed: Path) -> None:
    names = [f"customer{number}.test" for number in range(COUNT // 4)]
    _write(listed, names)
    sizes = []
    with serving(path) as server:
        for turn in range(1, 31):
            names[turn * 7] = f"new{turn}.test"
            _write(listed, names)
            server.send(signal.SIGHUP)
            wait_until(
                lambda: server.output.count("reloaded sha256") == turn,  # noqa: B023
                20,
                f"reload {turn}",
                pause_seconds=0.01,
            )
            sizes.append(resident_bytes(server.pid))
    # One domain set takes 1 MB and its file 0.5 MB. A leak of either over 25 reloads would exceed
    # the limit.
    assert max(sizes[5:]) - min(sizes[:5]) < 10_000_000, sizes
