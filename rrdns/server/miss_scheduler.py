"""Answers queries without a precompiled reply ("misses") in an event loop, within a CPU budget.

A miss takes as long as a hundred hits. Misses are answered in slices of 0.5 ms, with other event
loop work in between. If a UDP loop waits for a core more than 5% of the time, the budget shrinks.
So a flood of misses hardly delays hits, and on an idle machine most misses are answered.

Two kinds of misses are not charged to the budget:

- Requests from secondaries. Outsiders cannot send them, and secondaries must learn of dead nodes
  even from a busy server.
- The first DNSSEC query for a domain, because its signatures have to be computed anyway.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Protocol

_SLICE_SECONDS = 0.0005
_MIN_SECONDS = 0.0002  # a shorter time slice is not worth waking the event loop for
_BURST_SECONDS = 0.002
_SAMPLE_SECONDS = 0.01
_MIN_SHARE = 0.02
_LARGEST_SHARE = 0.5
_MORE_SHARE = 0.01
_MUCH_WAITING = 0.05


class CpuBudget:
    """The CPU budget for queries without a precompiled reply; it halves when UDP loops starve.

    Otherwise the budget grows slowly.

    The caller passes all times, in seconds of one clock. `waited` has each loop's total time spent
    waiting for a core, or None if that is unknown.
    """

    def __init__(self, now: float, waited: Sequence[float | None]) -> None:
        self.share = _LARGEST_SHARE / 2
        self._credit = _BURST_SECONDS
        self._credited_at = self._sampled_at = now
        self._waited = waited

    def credit(self, now: float, waited: Callable[[], Sequence[float | None]]) -> float:
        """Return how many seconds the event loop may now spend on queued queries."""
        elapsed = now - self._sampled_at
        if elapsed >= _SAMPLE_SECONDS:
            self._sample(elapsed, waited())
            self._sampled_at = now
        self._credit += (now - self._credited_at) * self.share
        self._credit = min(self._credit, _BURST_SECONDS)
        self._credited_at = now
        return self._credit

    def _sample(self, elapsed: float, waited: Sequence[float | None]) -> None:
        before, self._waited = self._waited, waited
        shares = [
            _MUCH_WAITING if now is None or then is None else (now - then) / elapsed
            for now, then in zip(waited, before, strict=True)
        ]
        # Judge by the loop that waited longest for a core: perhaps only one shares a core with this
        # thread.
        if max(shares) >= _MUCH_WAITING:
            self.share = max(self.share / 2, _MIN_SHARE)
        else:
            self.share = min(self.share + _MORE_SHARE, _LARGEST_SHARE)

    def spend(self, seconds: float) -> None:
        """Charge time that was spent answering queries to the CPU budget."""
        self._credit -= seconds

    def wait(self) -> float:
        """Return the seconds until the budget allows another slice of work."""
        return max(0.0, (_MIN_SECONDS - self._credit) / self.share)


class Loop(Protocol):
    """A compiled UDP or TCP loop that queues the queries without a precompiled reply."""

    @property
    def wake(self) -> int:
        """A descriptor that becomes readable when a query is queued after a call of `sleep`."""

    @property
    def waited_seconds(self) -> float | None:
        """The time that the loop has waited for a core, None if that is unknown."""

    @property
    def is_owed(self) -> bool:
        """Whether the query that was answered last is exempt from the CPU budget."""

    def awake(self) -> None:
        """Reset `wake`, so that it is no longer readable."""

    def answer_miss(self) -> bool:
        """Answer the oldest query that had no precompiled reply; return whether there was one."""

    def sleep(self) -> bool:
        """Ask for a `wake` signal when a query is queued; return False if one already is."""


class MissScheduler:
    """Answers the queries that compiled loops queue, in this thread's event loop, until closed."""

    def __init__(self, loops: Sequence[Loop]) -> None:
        self._loops = loops
        self._allowance = CpuBudget(time.monotonic(), self._waited())
        self._queue: deque[Loop] = deque()
        self._next: asyncio.TimerHandle | None = None
        for loop in loops:
            asyncio.get_running_loop().add_reader(loop.wake, self._woken, loop)

    def close(self) -> None:
        """Stop watching the loops, and cancel any scheduled work."""
        for loop in self._loops:
            asyncio.get_running_loop().remove_reader(loop.wake)
        self._queue.clear()
        if self._next is not None:
            self._next.cancel()
            self._next = None

    def _woken(self, loop: Loop) -> None:
        loop.awake()
        # The loop may be queued already: TCP also signals `wake` when descriptors run out.
        if loop not in self._queue:
            self._queue.append(loop)
        if self._next is None:
            self._work()

    def _work(self) -> None:
        """Answer the loops' queued queries in round-robin order, for one time slice."""
        self._next = None
        now = time.monotonic()
        # Charge CPU time, not wall time: waiting for a core takes nothing from other threads.
        began, spent = time.thread_time(), 0.0
        until = now + min(self._allowance.credit(now, self._waited), _SLICE_SECONDS)
        while self._queue and now < until:
            loop = self._queue.popleft()
            if loop.answer_miss() or not loop.sleep():
                self._queue.append(loop)
            now, ended = time.monotonic(), time.thread_time()
            spent += 0.0 if loop.is_owed else ended - began
            began = ended
        self._allowance.spend(spent)
        if self._queue:
            event_loop = asyncio.get_running_loop()
            self._next = event_loop.call_later(self._allowance.wait(), self._work)

    def _waited(self) -> list[float | None]:
        return [loop.waited_seconds for loop in self._loops]
