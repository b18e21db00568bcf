"""Tests that a task or thread cannot end with an unhandled error unnoticed."""

import asyncio
import threading
from contextlib import suppress

import pytest
from support.waiting import join, until
from support.worlds.views import texts_of

from rrdns.process import task_watch
from rrdns.process.loop_thread import EventLoopThread
from rrdns.process.task_watch import TaskWatch


@pytest.fixture
async def watch(monkeypatch):
    monkeypatch.setattr(task_watch, "_GRACE_SECONDS", 0.01)
    watch = TaskWatch()
    with watch.installed():
        yield watch


async def fails():
    raise ValueError("odd")


def stopped(name, cause="ValueError"):
    return f"the internal task {name} has stopped ({cause}): see the log, and restart rrdns"


@pytest.mark.parametrize(("name", "shown"), [("save-health", "save-health"), (None, "fails")])
async def test_failed_task_is_reported_until_it_starts_again(watch, caplog, name, shown):
    task = asyncio.create_task(fails(), name=name)
    await until(watch.troubles)
    assert watch.troubles() == [stopped(shown)]
    assert f'event=task_failed task="{shown}"' in caplog.text
    assert "ValueError: odd" in caplog.text
    assert task.done()
    await asyncio.create_task(asyncio.sleep(0), name="other")
    assert watch.troubles()
    await asyncio.create_task(asyncio.sleep(0), name=shown)
    assert watch.troubles() == []


async def test_handled_errors_and_cancellations_are_not_reported(watch):
    with suppress(ValueError):
        await asyncio.create_task(fails())
    await asyncio.gather(fails(), fails(), return_exceptions=True)
    with suppress(ValueError):
        await asyncio.shield(fails())
    with suppress(ExceptionGroup):
        async with asyncio.TaskGroup() as group:
            group.create_task(fails())
            group.create_task(asyncio.Event().wait())
    asyncio.create_task(asyncio.Event().wait()).cancel()
    # Failures are reported in order, so this one marks the end.
    last = asyncio.create_task(fails(), name="last")
    await until(watch.troubles)
    assert watch.troubles() == [stopped(last.get_name())]


async def test_task_that_awaits_a_cancelled_future_is_reported(watch):
    future = asyncio.get_running_loop().create_future()

    async def waits():
        await future

    task = asyncio.create_task(waits(), name="waits")
    future.cancel()
    await until(watch.troubles)
    assert watch.troubles() == [stopped(task.get_name(), "CancelledError")]


async def test_task_of_another_event_loop_is_reported(watch):
    thread, tasks = EventLoopThread("other", lambda _: None), []
    await thread.start()
    thread.call(lambda: tasks.append(asyncio.create_task(fails(), name="sweep")))
    await until(watch.troubles)
    await thread.stop()
    assert watch.troubles() == [stopped("sweep")]


async def test_failed_thread_is_reported(watch, caplog):
    thread = threading.Thread(target=int, args=("odd",), name="udp", daemon=True)
    thread.start()
    join(thread)
    assert watch.troubles() == [stopped("udp")]
    assert 'event=task_failed task="udp"' in caplog.text


async def test_failed_task_of_a_running_server_is_in_its_status(stage, monkeypatch):
    monkeypatch.setattr("rrdns.service.first_address_counts._SECONDS", "no number")
    stage.write("127.0.28.1", check="none")
    async with stage.running() as service:
        await until(lambda: stopped("sample", "TypeError") in texts_of(service.view().troubles))


def tick():
    raise ValueError("odd")


TIMER_FAILED = "the internal timer tick has failed (ValueError): see the log, and restart rrdns"


async def test_failed_timer_of_a_running_server_is_in_its_status(stage, caplog):
    stage.write("127.0.28.1", check="none")
    async with stage.running() as service:
        asyncio.get_running_loop().call_later(0, tick)
        await until(lambda: TIMER_FAILED in texts_of(service.view().troubles))
    assert 'event=task_failed task="tick"' in caplog.text


async def test_timer_of_another_event_loop_is_reported(watch):
    thread = EventLoopThread("other", lambda _: None)
    await thread.start()
    thread.call(lambda: asyncio.get_running_loop().call_later(0, tick))
    await until(watch.troubles)
    await thread.stop()
    assert watch.troubles() == [TIMER_FAILED]


async def test_other_errors_of_the_event_loop_are_only_logged(watch, caplog):
    asyncio.get_running_loop().call_soon(tick)
    await until(lambda: "ValueError: odd" in caplog.text)
    assert watch.troubles() == []
