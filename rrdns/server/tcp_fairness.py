"""Shares the event loop's time fairly among TCP connections whose queries miss the table.

A miss takes as long as a hundred hits. So each event loop iteration (a "turn") answers a limited
number of misses across all connections. A connection with more waits for a later turn.
"""

import asyncio
from collections import deque
from collections.abc import Callable

MISSES_A_TURN = 64
MISSES_AT_ONCE = 8


class Turns:
    """Limits the misses per event loop iteration, and queues the connections that must wait.

    `on_next` is called at the start of an iteration that follows one with misses.
    """

    def __init__(self, on_next: Callable[[], None]) -> None:
        self._answered = 0
        self._on_next = on_next
        self._queue: deque[Callable[[], None]] = deque()

    @property
    def is_over(self) -> bool:
        """Whether this event loop iteration has used up its quota of non-precompiled answers."""
        return self._answered >= MISSES_A_TURN

    def note_miss(self) -> None:
        """Count one query without a precompiled answer against this iteration's quota."""
        if not self._answered:
            asyncio.get_running_loop().call_soon(self._next)
        self._answered += 1

    def wait(self, go_on: Callable[[], None]) -> None:
        """Call `go_on` in a later loop iteration; requires a `note_miss` in the current one."""
        self._queue.append(go_on)

    def _next(self) -> None:
        self._answered = 0
        self._on_next()
        for _ in range(len(self._queue)):
            if self.is_over:
                return
            self._queue.popleft()()
