"""Answers the misses of compiled loops in the spare time of an event loop.

A miss takes as long as a hundred hits. Misses are answered in slices of half a millisecond, and TCP
has its turns in between. If the UDP loops have to wait for a core for more than a twentieth of the
time, misses get less time. So a flood of misses hardly delays hits, and on an idle machine most
misses are answered. Secondaries always get their answers: nobody else can send what they do, and a
busy server has to tell them of dead nodes, too. And the signatures of a domain have to be made
anyway, so that the first question for it takes no time from others either.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Protocol

_SLICE_SECONDS = 0.0005
_LEAST_SECONDS = 0.0002  # a slice shorter than this is not worth a wake-up
_BURST_SECONDS = 0.002
_SAMPLE_SECONDS = 0.01
_LEAST_SHARE = 0.02
_LARGEST_SHARE = 0.5
_MORE_SHARE = 0.01
_MUCH_WAITING = 0.05


class Allowance:
    """Limits the time for misses: a share that grows slowly and is halved when loops have to wait.

    Times are seconds of one clock, handed in; `waited` has for each loop how long it has waited for
    a core since it began (None: it cannot tell).
    """

    def __init__(self, now: float, waited: Sequence[float | None]) -> None:
        self.share = _LARGEST_SHARE / 2
        self._credit = _BURST_SECONDS
        self._credited_at = self._sampled_at = now
        self._waited = waited

    def credit(self, now: float, waited: Callable[[], Sequence[float | None]]) -> float:
        """Return the seconds that may be spent now."""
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
        # The loop that waits longest may be the only one that shares a core with us.
        if max(shares) >= _MUCH_WAITING:
            self.share = max(self.share / 2, _LEAST_SHARE)
        else:
            self.share = min(self.share + _MORE_SHARE, _LARGEST_SHARE)

    def spend(self, seconds: float) -> None:
        """Subtract spent time."""
        self._credit -= seconds

    def wait(self) -> float:
        """Return the seconds until there is enough time to continue."""
        return max(0.0, (_LEAST_SECONDS - self._credit) / self.share)


class Loop(Protocol):
    """The interface of a loop whose misses are answered here."""

    @property
    def wake(self) -> int:
        """A descriptor that becomes readable when a miss waits and none is being answered."""

    @property
    def waited_seconds(self) -> float | None:
        """The time that the loop has waited for a core, None if that is unknown."""

    @property
    def is_owed(self) -> bool:
        """Whether the last miss takes nothing from the time for others."""

    def awake(self) -> None:
        """Reset `wake`, so that it is no longer readable."""

    def answer_miss(self) -> bool:
        """Answer the oldest miss; return whether there was one."""

    def sleep(self) -> bool:
        """Ask for `wake` at the next miss; return False if one has already arrived."""


class MissScheduler:
    """Answers the misses of some loops in this thread's event loop, until it is closed."""

    def __init__(self, loops: Sequence[Loop]) -> None:
        self._loops = loops
        self._allowance = Allowance(time.monotonic(), self._waited())
        self._line: deque[Loop] = deque()
        self._next: asyncio.TimerHandle | None = None
        for loop in loops:
            asyncio.get_running_loop().add_reader(loop.wake, self._woken, loop)

    def close(self) -> None:
        """Answer no more."""
        for loop in self._loops:
            asyncio.get_running_loop().remove_reader(loop.wake)
        self._line.clear()
        if self._next is not None:
            self._next.cancel()
            self._next = None

    def _woken(self, loop: Loop) -> None:
        loop.awake()
        # TCP also wakes the desk when it has no descriptor left, and may be in the line already.
        if loop not in self._line:
            self._line.append(loop)
        if self._next is None:
            self._work()

    def _work(self) -> None:
        """Answer misses of one loop after the other, for the allowed time."""
        self._next = None
        now = time.monotonic()
        # Time on a core: on a busy machine a miss also waits for one, which costs nobody anything.
        began, spent = time.thread_time(), 0.0
        until = now + min(self._allowance.credit(now, self._waited), _SLICE_SECONDS)
        while self._line and now < until:
            loop = self._line.popleft()
            if loop.answer_miss() or not loop.sleep():
                self._line.append(loop)
            now, ended = time.monotonic(), time.thread_time()
            spent += 0.0 if loop.is_owed else ended - began
            began = ended
        self._allowance.spend(spent)
        if self._line:
            event_loop = asyncio.get_running_loop()
            self._next = event_loop.call_later(self._allowance.wait(), self._work)

    def _waited(self) -> list[float | None]:
        return [loop.waited_seconds for loop in self._loops]
