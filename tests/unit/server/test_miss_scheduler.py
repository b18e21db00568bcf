"""The CPU budget for queries without a precompiled reply, and how the loops share it."""

import asyncio
import itertools
import os
from collections.abc import AsyncIterator, Callable

import pytest
from support.stages.clocks import fast_forward
from support.waiting import until

from rrdns.server import miss_scheduler as scheduler_module
from rrdns.server.miss_scheduler import CpuBudget, MissScheduler

SLICE_SECONDS = 0.0005


# --- The size of the CPU budget ---------------------------------------------------------------


def spent_in(seconds: float, waited: Callable[[float, float], float]) -> float:
    """Simulate spending the CPU budget as soon as it is granted; return the total spent.

    `waited` takes the current time and the time spent so far, and returns how long the server loop
    has waited for a core.
    """
    allowance = CpuBudget(0.0, [0.0])
    now = total = 0.0
    while now < seconds:
        until_now: list[float | None] = [waited(now, total)]
        allowed = min(allowance.credit(now, until_now.copy), SLICE_SECONDS)
        if allowed > 0:
            allowance.spend(allowed)
            total += allowed
            now += allowed
        now += max(allowance.wait(), 1e-6)
    return total


def test_loops_that_wait_for_nothing_leave_half_of_a_core() -> None:
    assert spent_in(20.0, lambda now, spent: 0.0) == pytest.approx(10.0, rel=0.05)


def test_a_loop_that_waits_for_us_alone_waits_for_a_twentieth_of_the_time() -> None:
    # The server loop is always busy and shares the scheduler's core, so it waits whenever the
    # scheduler runs.
    assert 0.03 < spent_in(20.0, lambda now, spent: spent) / 20.0 < 0.06


def test_loops_that_wait_for_others_leave_the_least() -> None:
    assert spent_in(20.0, lambda now, spent: 0.5 * now) == pytest.approx(0.4, rel=0.1)


def test_the_share_follows_the_loops() -> None:
    # The server loop never waits for a core in the first ten seconds, and waits constantly in the
    # next ten.
    spent = spent_in(20.0, lambda now, spent: max(0.0, now - 10.0))
    assert spent == pytest.approx(5.0 + 0.2, rel=0.1)


def test_the_loop_that_waits_most_counts() -> None:
    allowance = CpuBudget(0.0, [0.0] * 3)
    before = allowance.share
    allowance.credit(1.0, lambda: [0.0, 0.5, 0.0])
    assert allowance.share == before / 2
    allowance.credit(2.0, lambda: [0.04, 0.54, 0.04])
    assert before / 2 < allowance.share < before


def test_without_measurements_the_share_is_small() -> None:
    allowance = CpuBudget(0.0, [None])
    for second in range(1, 20):
        allowance.credit(float(second), lambda: [None])
    assert allowance.share == 0.02


def test_a_miss_now_and_then_waits_for_nothing() -> None:
    allowance = CpuBudget(0.0, [0.0])
    for second in range(1, 100):
        assert allowance.credit(float(second), lambda: [0.0]) >= SLICE_SECONDS
        allowance.spend(0.0001)
        assert allowance.wait() == 0


def test_overspent_time_is_waited_off() -> None:
    allowance = CpuBudget(0.0, [0.0])
    allowance.credit(0.0, lambda: [0.0])
    allowance.spend(0.102)
    assert allowance.credit(0.0, lambda: [0.0]) == pytest.approx(-0.1)
    assert allowance.wait() == pytest.approx(0.1002 / allowance.share)


# --- Scheduling the queued queries of several loops -------------------------------------------


class _Loop:
    """A fake server loop with queued queries, which records how the scheduler handles them."""

    def __init__(self, name: str, log: list[str]) -> None:
        self.wake = os.eventfd(0, os.EFD_NONBLOCK)
        self.waited_seconds = 0.0
        self.is_owed = False
        self.misses = 0
        self.come_late = 0
        self.wakes = 0
        self._name = name
        self._log = log

    def miss(self, count: int) -> None:
        self.misses += count
        os.eventfd_write(self.wake, 1)

    def awake(self) -> None:
        os.eventfd_read(self.wake)
        self.wakes += 1

    def answer_miss(self) -> bool:
        if not self.misses:
            return False
        self.misses -= 1
        self._log.append(self._name)
        return True

    def sleep(self) -> bool:
        if self.come_late:
            self.misses, self.come_late = self.come_late, 0
            return False
        return True


class _Stage:
    """Two fake loops, a scheduler for both, and a log of the order in which they were served."""

    def __init__(self) -> None:
        self.log: list[str] = []
        self.loops = {name: _Loop(name, self.log) for name in "ab"}
        self.miss_scheduler: MissScheduler

    async def woken(self, count: int) -> None:
        await until(lambda: sum(loop.wakes for loop in self.loops.values()) >= count, "wake-ups")

    async def answered(self, count: int) -> None:
        await until(lambda: len(self.log) >= count, f"{count} answers")


@pytest.fixture
async def stage() -> AsyncIterator[_Stage]:
    stage = _Stage()
    stage.miss_scheduler = MissScheduler(list(stage.loops.values()))
    yield stage
    stage.miss_scheduler.close()
    for loop in stage.loops.values():
        os.close(loop.wake)


async def test_misses_of_two_loops_take_turns(stage: _Stage) -> None:
    stage.loops["a"].miss(3)
    stage.loops["b"].miss(3)
    await stage.answered(6)
    assert sorted(stage.log) == list("aaabbb")
    stage.loops["a"].miss(1)
    await stage.answered(7)


async def test_loops_that_wait_together_take_turns(
    stage: _Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Keep the scheduler from answering until both loops have queued their queries.
    monkeypatch.setattr(scheduler_module, "_SLICE_SECONDS", -1.0)
    stage.loops["a"].miss(3)
    stage.loops["b"].miss(3)
    await stage.woken(2)
    assert stage.log == []
    monkeypatch.setattr(scheduler_module, "_SLICE_SECONDS", SLICE_SECONDS)
    await stage.answered(6)
    assert stage.log in (list("ababab"), list("bababa"))


async def test_a_loop_that_wakes_the_scheduler_again_has_no_more_turns_than_others(
    stage: _Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scheduler_module, "_SLICE_SECONDS", -1.0)
    stage.loops["a"].miss(10)
    await stage.woken(1)
    # Wake the scheduler again for an already queued loop, as the TCP loop does when it runs out of
    # descriptors.
    stage.loops["a"].miss(10)
    stage.loops["b"].miss(10)
    await stage.woken(3)
    monkeypatch.setattr(scheduler_module, "_SLICE_SECONDS", SLICE_SECONDS)
    await stage.answered(30)
    assert stage.log[:20].count("b") == 10


async def test_a_miss_that_comes_while_a_loop_is_put_to_sleep_is_answered(stage: _Stage) -> None:
    stage.loops["a"].come_late = 2
    stage.loops["a"].miss(1)
    await stage.answered(3)


async def test_a_flood_of_misses_leaves_turns_to_others(stage: _Stage) -> None:
    loop = stage.loops["a"]
    loop.miss(1_000_000_000)
    turns = 0
    while len(stage.log) < 1000:
        await asyncio.sleep(0)
        turns += 1
    assert turns > 1
    loop.misses = 0


async def test_secondaries_take_nothing_from_the_time_for_others(
    stage: _Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The real CPU clock may not tick during five answers: gVisor's advances in steps of 10 ms.
    monkeypatch.setattr("time.thread_time", itertools.count().__next__)
    spent: list[float] = []
    monkeypatch.setattr(stage.miss_scheduler._allowance, "spend", spent.append)
    loop = stage.loops["a"]
    loop.is_owed = True
    loop.miss(5)
    await stage.answered(5)
    assert not any(spent)
    loop.is_owed = False
    loop.miss(5)
    await stage.answered(10)
    assert any(spent)


async def test_a_closed_scheduler_answers_no_more(stage: _Stage) -> None:
    stage.loops["a"].miss(1_000_000_000)
    await stage.answered(1)
    stage.miss_scheduler.close()
    answered = len(stage.log)
    stage.loops["b"].miss(1)
    await fast_forward(60)
    assert len(stage.log) == answered
