"""Tests that signals are received in a separate thread, and handled on the event loop."""

import os
import signal
import threading
import time

from support.waiting import until

from rrdns.process.signals import acting_on_signals


async def test_a_signal_is_received_before_the_event_loop_runs() -> None:
    heard, done = list[tuple[int, str]](), list[str]()

    def hear(number: int) -> None:
        heard.append((number, threading.current_thread().name))

    before = signal.getsignal(signal.SIGUSR1)
    with acting_on_signals({signal.SIGUSR1: lambda: done.append("action")}, hear):
        os.kill(os.getpid(), signal.SIGUSR1)
        deadline = time.monotonic() + 60
        while not heard and time.monotonic() < deadline:
            time.sleep(0.001)  # noqa: ASYNC251 - the event loop hangs
        assert heard == [(signal.SIGUSR1, "signals")]
        assert done == []
        await until(lambda: done == ["action"], "the action")
        # Other code may replace a signal's handler, as the demo does for SIGHUP. The original
        # action then no longer runs.
        signal.signal(signal.SIGUSR1, lambda *_: done.append("other"))
        os.kill(os.getpid(), signal.SIGUSR1)
        await until(lambda: done == ["action", "other"], "the other handler")
    assert len(heard) == 1
    assert signal.getsignal(signal.SIGUSR1) is before
