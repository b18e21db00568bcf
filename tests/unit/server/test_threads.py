"""The thread that runs a compiled loop; `test_native_udp.py` tests the loop itself."""

import threading
import time

import pytest
from support.machines.gvisor import skip_in_gvisor

from rrdns.server import threads
from rrdns.server.threads import LoopThread


def test_reports_how_long_it_waited_for_a_core_while_it_lives() -> None:
    skip_in_gvisor("/proc/PID/schedstat")
    over = threading.Event()
    thread = LoopThread("test", over.wait)  # type: ignore[arg-type]
    assert thread.waited_seconds is None
    began = time.monotonic()
    thread.start()
    waited = thread.waited_seconds
    assert waited is not None
    assert 0 <= waited <= time.monotonic() - began
    over.set()
    thread.end()
    assert thread.waited_seconds is None


def test_a_thread_that_has_just_ended_is_no_error() -> None:
    skip_in_gvisor("/proc/PID/schedstat")
    over = threading.Event()
    thread = LoopThread("test", over.wait)  # type: ignore[arg-type]
    thread.start()
    assert thread.waited_seconds is not None
    over.set()
    deadline = time.monotonic() + 10
    while thread.waited_seconds is not None:
        assert time.monotonic() < deadline
        time.sleep(0.001)
    thread.end()


def test_a_kernel_that_does_not_count_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(threads, "_SCHEDULE", "/nowhere")
    over = threading.Event()
    thread = LoopThread("test", over.wait)  # type: ignore[arg-type]
    thread.start()
    assert thread.waited_seconds is None
    over.set()
    thread.end()


def test_one_that_was_never_started_ends() -> None:
    LoopThread("test", lambda: None).end()
