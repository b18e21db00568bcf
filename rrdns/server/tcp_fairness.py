"""Shares the event loop's time among TCP connections with misses.

A miss takes as long as a hundred hits. So in each turn of the event loop, all connections together
get only a limited number of misses answered. A connection with more of them waits for another turn.
"""

import asyncio
from collections import deque
from collections.abc import Callable

MISSES_A_TURN = 64
MISSES_AT_ONCE = 8


class Turns:
    """Counts the misses of a turn, and has the queue of connections that wait for the next one.

    `on_next` is called when a turn begins after one with misses.
    """

    def __init__(self, on_next: Callable[[], None]) -> None:
        self._answered = 0
        self._on_next = on_next
        self._line: deque[Callable[[], None]] = deque()

    @property
    def is_over(self) -> bool:
        """Whether the event loop has no more time for misses in this turn."""
        return self._answered >= MISSES_A_TURN

    def note_miss(self) -> None:
        """Count a miss."""
        if not self._answered:
            asyncio.get_running_loop().call_soon(self._next)
        self._answered += 1

    def wait(self, go_on: Callable[[], None]) -> None:
        """Call `go_on` in a later turn; only after a miss was counted in this one."""
        self._line.append(go_on)

    def _next(self) -> None:
        self._answered = 0
        self._on_next()
        for _ in range(len(self._line)):
            if self.is_over:
                return
            self._line.popleft()()
