"""The Python and C UDP server loops on loopback, and client sockets to query them."""

import os
import select
import socket
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Protocol

from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text
from rrdns.model.settings import Limits
from rrdns.server.implementations import Implementation, NativeImplementation, PythonImplementation
from rrdns.server.loops import Executor
from rrdns.server.misses import Misses
from rrdns.server.mmsg import MSG_DONTWAIT
from rrdns.server.sockets import bind_all
from rrdns.table.table import Table
from support.stages.executors import require_native
from support.waiting import join
from support.worlds.tables import usual

CONFIG, SNAPSHOT, TABLE = usual()
MX1 = from_text("mx1.example.com.")
DEADLINE_SECONDS = 60.0
BY_DEFAULT = Limits()


class Staged(Protocol):
    """A common interface to the Python and C UDP loops, on a free port and not yet started."""

    port: int

    @property
    def loop(self) -> Any:
        """The underlying UDP loop, for tests of one implementation."""

    @property
    def executor(self) -> Executor:
        """The executor, which looks up precompiled answers."""

    @property
    def misses(self) -> Misses:
        """The handler of queries that have no precompiled answer."""

    def start(self) -> None:
        """Start answering all queries in the background."""

    def stop(self) -> None:
        """Answer the queries already received, then stop the loop."""

    def publish(self, table: Table) -> None:
        """Switch the loop to a new answer table."""

    def set_limits(self, limits: Limits) -> None:
        """Limit the rate of responses."""

    def turn(self, now: float | None = None) -> None:
        """Run one loop iteration: one batch of queries, and one without a precompiled answer."""

    @property
    def waiting(self) -> int:
        """The number of queued queries that have no precompiled answer."""

    @property
    def progress(self) -> int:
        """The number of receives that did not fail."""

    @property
    def runs(self) -> bool:
        """Whether the loop's thread is alive."""

    @property
    def dropped(self) -> dict[str, int]:
        """The counts of dropped packets, from all places that count them."""

    @property
    def limited(self) -> dict[str, int]:
        """The rate limiter's counters."""


class _Either:
    """Code shared by the harnesses of the Python and C UDP loops."""

    def __init__(
        self, kind: Implementation, address: str, port: int, limits: Limits, table: Table
    ) -> None:
        (pair,) = bind_all([Endpoint(address, port)])
        self.kind = kind
        self.port = pair.endpoint.port
        self.close = pair.close
        self.loop: Any = kind.loop(pair.udp[0], pair, kind.prepare(table), kind.limits(limits), 0)

    @property
    def executor(self) -> Executor:
        executor: Executor = self.loop.executor
        return executor

    @property
    def misses(self) -> Misses:
        misses: Misses = self.loop.misses
        return misses

    def start(self) -> None:
        self.loop.start()

    def stop(self) -> None:
        self.loop.stop()

    def publish(self, table: Table) -> None:
        self.loop.publish(self.kind.prepare(table))

    def set_limits(self, limits: Limits) -> None:
        self.loop.set_limits(self.kind.limits(limits))

    @property
    def progress(self) -> int:
        progress: int = self.loop.progress
        return progress

    @property
    def runs(self) -> bool:
        thread = self.loop._thread
        return bool(getattr(thread, "_thread", thread).is_alive())

    @property
    def dropped(self) -> dict[str, int]:
        return dict(Counter(self.loop.dropped) + self.misses.dropped)

    @property
    def limited(self) -> dict[str, int]:
        return dict(self.loop.limited)


class PythonStaged(_Either):
    """The Python UDP loop, which also answers queries that have no precompiled answer."""

    def turn(self, now: float | None = None) -> None:
        # `now` is ignored: the Python loop reads the clock of rrdns.server.udp, which tests patch.
        self.loop._turn(MSG_DONTWAIT)

    @property
    def waiting(self) -> int:
        return len(self.loop._waiting)


class NativeStaged(_Either):
    """The C UDP loop; a second thread handles queries that have no precompiled answer."""

    def __init__(
        self, kind: Implementation, address: str, port: int, limits: Limits, table: Table
    ) -> None:
        super().__init__(kind, address, port, limits, table)
        self._ends, self._end = socket.socketpair()
        self._control = threading.Thread(target=self._answer_misses, daemon=True)

    def start(self) -> None:
        super().start()
        self._control.start()

    def stop(self) -> None:
        # Stop the helper thread before the loop, in the same order as the real service.
        if self._control.is_alive():
            self._end.send(b"x")
            join(self._control)
        self._end.close()
        self._ends.close()
        super().stop()

    def turn(self, now: float | None = None) -> None:
        self.loop._core.run_once(-1 if now is None else int(now))
        self.loop.answer_miss()

    @property
    def waiting(self) -> int:
        waiting: int = self.loop._core.waiting
        return waiting

    def _answer_misses(self) -> None:
        while True:
            ready, _, _ = select.select([self.loop.wake, self._ends], [], [])
            if self._ends in ready:
                return
            self.loop.awake()
            while self.loop.answer_miss() or not self.loop.sleep():
                pass


def staged(
    kind: str,
    address: str = "127.0.0.1",
    port: int = 0,
    limits: Limits = BY_DEFAULT,
    table: Table = TABLE,
) -> PythonStaged | NativeStaged:
    """Return a Python or C UDP loop, not yet started; skip the test if it is not built."""
    if kind == "python":
        return PythonStaged(PythonImplementation(), address, port, limits, table)
    require_native()
    return NativeStaged(NativeImplementation(), address, port, limits, table)


MakeLoop = Callable[..., tuple[Staged, int]]


@contextmanager
def loops(kind: str) -> Iterator[MakeLoop]:
    """Yield a factory of UDP loops on free ports; all are stopped after the `with` block."""
    with ExitStack() as stack:

        def make(*place: Any, **more: Any) -> tuple[Staged, int]:
            loop_stage = staged(kind, *place, **more)
            stack.callback(loop_stage.close)
            stack.callback(loop_stage.stop)
            return loop_stage, loop_stage.port

        yield make


@contextmanager
def failing_receives(udp: socket.socket) -> Iterator[None]:
    """Make every receive fail with ENOTSOCK, by putting a file in place of the socket."""
    with Path(os.devnull).open("rb") as file:
        saved = os.dup(udp.fileno())
        os.dup2(file.fileno(), udp.fileno(), inheritable=False)
    try:
        yield
    finally:
        os.dup2(saved, udp.fileno(), inheritable=False)
        os.close(saved)


def client(port: int, address: str = "127.0.0.1") -> socket.socket:
    """Return a connected UDP socket, which accepts replies only from the queried address."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    client = socket.socket(family, socket.SOCK_DGRAM)
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * 1024 * 1024)
    client.settimeout(DEADLINE_SECONDS)
    client.connect((address, port))
    return client
