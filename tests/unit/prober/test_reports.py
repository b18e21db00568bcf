"""Tests that the event loop reads the checker's reports, and a thread does if the loop hangs."""

import asyncio
import pickle
import socket
import struct
import threading
from collections.abc import AsyncIterator
from contextlib import suppress

import pytest
from support.waiting import until, wait_until

from rrdns.prober import reports as module
from rrdns.prober.messages import Report
from rrdns.prober.reports import Reports


class Ends:
    """The server's end of the report channel, and a socket that stands in for the checker."""

    def __init__(self) -> None:
        self.taken: list[int] = []
        self.late = threading.Event()
        self.losses: list[None] = []
        self.reports = Reports(
            lambda report: self.taken.append(report.voided),
            lambda: self.losses.append(None),
            self.late.set,
        )
        ours, self.theirs = socket.socketpair()
        self.ours = ours

    def report(self, number: int) -> None:
        self.say(pickle.dumps(Report({}, {}, number, (), ())))

    def say(self, octets: bytes) -> None:
        self.theirs.sendall(struct.pack("!I", len(octets)) + octets)


@pytest.fixture
async def ends(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Ends]:
    monkeypatch.setattr(module, "_POLL_SECONDS", 0.01)
    made = Ends()
    made.reports.start()
    await made.reports.connect(made.ours)
    yield made
    made.reports.close()
    await until(lambda: made.losses, "the channel is closed")
    with suppress(OSError):
        made.theirs.close()


async def test_a_thread_reads_reports_while_the_event_loop_hangs(ends: Ends) -> None:
    ends.report(1)
    await until(lambda: ends.taken == [1])
    ends.late.clear()
    ends.report(2)
    # Wait synchronously, to block the event loop.
    wait_until(lambda: ends.reports.waiting, 60, "the thread reads")
    assert ends.late.wait(60)
    assert ends.taken == [1]
    ends.report(3)
    await until(lambda: ends.taken == [1, 2, 3], "all reports, in their order")


async def test_the_end_of_a_checker_is_reported(ends: Ends) -> None:
    ends.report(1)
    ends.theirs.close()
    await until(lambda: ends.losses)
    assert ends.taken == [1]
    assert not ends.reports.is_connected


async def test_a_checker_that_talks_nonsense_is_given_up(ends: Ends) -> None:
    reported: list[object] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: reported.append(context))
    ends.say(b"nonsense")
    await until(lambda: ends.losses)
    assert (ends.taken, len(reported)) == ([], 1)
