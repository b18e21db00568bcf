"""Tests that a hung call is abandoned in its thread, and that later calls still run."""

import asyncio
import os
import threading

import pytest
from support.waiting import until, wait_until

from rrdns.process.threads import (
    ThreadPool,
    TimeoutRunner,
    in_background,
    is_waiting_for_thread,
    run_in_thread,
)


async def test_the_result_or_the_error_comes_back() -> None:
    assert await run_in_thread(divmod, 7, 3) == (2, 1)
    with pytest.raises(ZeroDivisionError):
        await run_in_thread(divmod, 7, 0)


async def test_long_work_gives_way_to_others() -> None:
    def priority() -> int:
        return os.getpriority(os.PRIO_PROCESS, threading.get_native_id())

    before = priority()
    assert await in_background(priority) == max(before, 10)
    assert priority() == before


async def test_a_waiting_task_can_be_cancelled() -> None:
    forever = threading.Event()
    waiting = asyncio.create_task(run_in_thread(forever.wait))
    await asyncio.sleep(0)
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    forever.set()


def test_quick_pieces_share_a_thread_and_a_hanging_one_loses_its_own() -> None:
    patience, forever = TimeoutRunner(), threading.Event()
    first = patience.run(30, threading.get_ident)
    assert patience.run(30, threading.get_ident) == first
    with pytest.raises(TimeoutError):
        patience.run(0.01, forever.wait)
    assert patience.hangs
    assert patience.run(30, threading.get_ident) != first
    # A TimeoutError that the called function raises is passed on, and does not count as a hang.
    with pytest.raises(TimeoutError, match="its own"):
        patience.run(30, _time_out)
    patience.close()
    patience.close()
    forever.set()
    wait_until(lambda: not patience.hangs, 30, "the end of the piece that was left behind")


def _time_out() -> None:
    raise TimeoutError("its own")


def refuse_threads(_thread):
    raise RuntimeError("can't start new thread")


async def test_work_waits_until_a_thread_can_be_started(monkeypatch, caplog):
    monkeypatch.setattr("rrdns.process.threads._RETRY_SECONDS", 0.001)
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse_threads)
        results = asyncio.gather(run_in_thread(int, "1"), in_background(int, "2"))
        await until(is_waiting_for_thread)
    assert await results == [1, 2]
    assert not is_waiting_for_thread()
    assert caplog.text.count("event=shortage: cannot start a thread") == 1


def test_runner_works_after_its_thread_could_not_be_started(monkeypatch):
    runner = TimeoutRunner()
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse_threads)
        with pytest.raises(RuntimeError):
            runner.run(60, int, "1")
    assert runner.run(60, int, "2") == 2
    runner.close()


def test_pool_queues_work_while_no_thread_can_be_started(monkeypatch):
    release = threading.Event()
    with ThreadPool() as pool:
        monkeypatch.setattr(threading.Thread, "start", refuse_threads)
        busy = pool.submit(release.wait, 60)
        queued = [pool.submit(int, text) for text in "123"]
        release.set()
    assert [each.result() for each in (busy, *queued)] == [True, 1, 2, 3]
    with pytest.raises(RuntimeError):
        ThreadPool()
