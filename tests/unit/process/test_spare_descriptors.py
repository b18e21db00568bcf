"""Tests a shortage of file descriptors with simulated errors; tests/e2e has a real one."""

import asyncio
import errno
import logging
from contextlib import ExitStack

import pytest
from support.stages.clocks import fast_forward
from support.waiting import until

from rrdns.process import spare_descriptors as module
from rrdns.process.descriptors import Reserve
from rrdns.process.spare_descriptors import SpareDescriptors

NONE_LEFT = {"message": "accept", "exception": OSError(errno.EMFILE, "Too many open files")}


def _ignore(_: object) -> None:
    pass


async def test_a_shortage_begins_closes_connections_and_ends(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.ERROR, "rrdns")
    monkeypatch.setattr(module, "_POLL_SECONDS", 0.01)
    shed: list[int] = []
    held: list[bool] = []
    are_left = False
    hold = Reserve.hold

    loop = asyncio.get_running_loop()
    # Use asyncio's default exception handler, as a server does.
    loop.set_exception_handler(None)
    with ExitStack() as stack:
        spare = SpareDescriptors(shed.append)
        spare.start()
        stack.callback(spare.stop)

        def hold_if_left(reserve: Reserve) -> bool:
            if are_left and hold(reserve):
                held.append(True)
                return True
            return False

        monkeypatch.setattr(Reserve, "hold", hold_if_left)
        loop.call_exception_handler(NONE_LEFT)
        assert shed == []
        # Repeated errors within one loop iteration close connections only once; an error in a later
        # iteration does so again.
        for _ in range(3):
            loop.call_exception_handler(NONE_LEFT)
        assert len(shed) == 1
        await fast_forward(0.05)
        loop.call_exception_handler(NONE_LEFT)
        assert len(shed) == 2
        are_left = True
        await until(lambda: held, "the end of the shortage")
        # Another shortage soon afterwards is not logged again.
        loop.call_exception_handler(NONE_LEFT)
        assert len(shed) == 2
    loop.call_exception_handler(NONE_LEFT)
    assert len(shed) == 2
    messages = [record.message for record in caplog.records if record.name == "rrdns"]
    assert messages == ['event=shortage error="Too many open files"']


async def test_other_errors_are_logged_as_usual(caplog: pytest.LogCaptureFixture) -> None:

    loop = asyncio.get_running_loop()
    # Use asyncio's default exception handler, as a server does.
    loop.set_exception_handler(None)
    with ExitStack() as stack:
        spare = SpareDescriptors(_ignore)
        spare.start()
        stack.callback(spare.stop)
        loop.call_exception_handler({"message": "some bug", "exception": ValueError("odd")})
        loop.call_exception_handler({"message": "other", "exception": OSError(errno.EIO, "x")})
    assert "some bug" in caplog.text
    assert "other" in caplog.text
