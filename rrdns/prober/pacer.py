"""The pacer: starts each target's probe on schedule, and limits simultaneous probes.

It knows nothing about verdicts. Only a running probe has an asyncio task. A waiting target is just
an entry in the schedule, so thousands of targets are cheap.
"""

import asyncio
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from rrdns.health.schedule import ProbeSchedule
from rrdns.model.targets import TargetKey

# Yield to the event loop after starting this many probes, which takes a few milliseconds.
_STARTS_A_TURN: Final = 16
# How long to wait for a cancelled probe to close its connection, which takes one or two iterations
# of the event loop.
_CLOSING_SECONDS: Final = 0.01


@dataclass(slots=True, eq=False)
class Run:
    """A running probe, and how long it was queued before it started.

    - `given_up` is set once the probe is cancelled, so that its result is ignored.
    - `excused_until` is the time until which a failure may be due to an event loop stall.
    - `may_overlap` is true until the probe has a result or a second probe starts alongside it.
    """

    key: TargetKey
    started: float
    waited_seconds: float
    given_up: bool = False
    excused_until: float = float("-inf")
    may_overlap: bool = True
    task: asyncio.Task[None] | None = None


class Pacer:
    """Runs `work` for every target that is due, at most `concurrency` runs at a time.

    A target has one run at a time, unless `overlap` starts a second one. Use from one event loop
    only.

    - `on_end` is called when a run has ended, and must schedule the next run. It gets the exception
      that the run raised, or None. It is not called for a cancelled run.
    - `clock` is the clock of the event loop.
    """

    def __init__(
        self,
        work: Callable[[Run], Coroutine[Any, Any, None]],
        on_end: Callable[[Run, BaseException | None], None],
        *,
        concurrency: int,
        clock: Callable[[], float],
    ) -> None:
        self.agenda: ProbeSchedule[TargetKey] = ProbeSchedule()
        self._work = work
        self._on_end = on_end
        self.concurrency = concurrency
        self._clock = clock
        self._running: dict[TargetKey, Run] = {}
        self._overlapping: dict[TargetKey, Run] = {}
        self._waker: asyncio.TimerHandle | None = None
        self._waker_at = float("inf")

    @property
    def running(self) -> Iterable[Run]:
        """The running probes, including cancelled ones that are closing."""
        return (*self._running.values(), *self._overlapping.values())

    def is_running(self, key: TargetKey) -> bool:
        """Return whether a planned probe of this target is running."""
        return key in self._running

    def is_overlapping(self, key: TargetKey) -> bool:
        """Return whether a second probe of this target is running."""
        return key in self._overlapping

    @property
    def _is_full(self) -> bool:
        return len(self._running) + len(self._overlapping) >= self.concurrency

    def overlap(self, first: Run) -> None:
        """Start a second probe of a target while the first still runs, if the limit allows it."""
        if not self._is_full and first.key not in self._overlapping:
            first.may_overlap = False
            self._launch(Run(first.key, self._clock(), 0.0, may_overlap=False), self._overlapping)

    def set_concurrency(self, concurrency: int) -> None:
        """Set a new limit; if more probes are running, some have to end before others start."""
        self.concurrency = concurrency
        self._wake(self._clock())

    def plan(self, key: TargetKey, at: float, *, urgent: bool = False) -> None:
        """Schedule a target's next probe, replacing any earlier entry."""
        self.agenda.plan(key, at, urgent=urgent)
        self._wake(at)

    def give_up(self, key: TargetKey) -> None:
        """Cancel a target's next scheduled probe, and its running probe if it has one."""
        self.agenda.forget(key)
        for run in (self._running.get(key), self._overlapping.get(key)):
            if run is not None and run.task is not None:
                run.given_up = True
                run.task.cancel()

    async def close(self) -> None:
        """Cancel all probes, and wait until their connections are closed."""
        if self._waker is not None:
            self._waker.cancel()
            self._waker = None
        self._waker_at = float("-inf")
        tasks = [run.task for run in self.running if run.task is not None]
        for run in self.running:
            self.give_up(run.key)
        await asyncio.gather(*tasks, return_exceptions=True)

    def _wake(self, at: float) -> None:
        """Set the timer that starts due probes, unless it is already set to an earlier time."""
        if self._waker_at <= at:
            return
        if self._waker is not None:
            self._waker.cancel()
        self._waker_at = at
        delay = max(0.0, at - self._clock())
        self._waker = asyncio.get_running_loop().call_later(delay, self._start_due)

    def _start_due(self) -> None:
        self._waker = None
        self._waker_at = float("inf")
        now = self._clock()
        for _ in range(_STARTS_A_TURN):
            if self._is_full:
                # The concurrency limit is reached. This method is called again when a probe ends.
                return
            due = self.agenda.take(now)
            if due is None:
                break
            self._start(*due, now)
        else:
            self._wake(now)
            return
        if (at := self.agenda.next_at()) is not None:
            self._wake(at)

    def _start(self, key: TargetKey, due: float, now: float) -> None:
        if key in self._running:
            # The cancelled probe is still closing. Wait, to keep one connection per target.
            self.agenda.plan(key, now + _CLOSING_SECONDS, urgent=True)
            return
        self._launch(Run(key, now, now - due), self._running)

    def _launch(self, run: Run, runs: dict[TargetKey, Run]) -> None:
        runs[run.key] = run
        run.task = asyncio.get_running_loop().create_task(self._work(run))
        run.task.add_done_callback(partial(self._ended, run, runs))

    def _ended(self, run: Run, runs: dict[TargetKey, Run], task: asyncio.Task[None]) -> None:
        if self._is_full:
            self._wake(self._clock())
        del runs[run.key]
        error = asyncio.CancelledError() if task.cancelled() else task.exception()
        if not run.given_up:
            self._on_end(run, error)
