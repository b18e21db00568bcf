"""Tests the log thread: lines are written in order, and an unread log blocks nothing."""

import logging
import os
import re
from collections.abc import Iterator
from contextlib import suppress

import pytest
from support.waiting import wait_until

from rrdns.process import log_writer as logwriter
from rrdns.process.log_writer import LogWriter


@pytest.fixture
def pipe() -> Iterator[tuple[int, int]]:
    """A pipe's two ends; both are closed afterwards."""
    reader, writer = os.pipe()
    yield reader, writer
    for end in (reader, writer):
        with suppress(OSError):
            os.close(end)


def record(text: str) -> logging.LogRecord:
    return logging.LogRecord("rrdns", logging.INFO, "", 0, text, None, None)


def read_all(reader: int) -> list[str]:
    os.set_blocking(reader, False)
    found = b""
    with suppress(BlockingIOError):
        while piece := os.read(reader, 1 << 20):
            found += piece
    return found.decode().splitlines()


def test_lines_come_in_order(pipe: tuple[int, int]) -> None:
    reader, writer = pipe
    log = LogWriter(writer)
    for number in range(100):
        log.emit(record(f"{number} \udcff"))
    log.flush()
    assert read_all(reader) == [f"{number} \\udcff" for number in range(100)]
    assert log.dropped == 0


def test_overflowing_lines_are_dropped_and_counted(
    pipe: tuple[int, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logwriter, "_MAX_WAITING_BYTES", 10_000)
    reader, writer = pipe
    log = LogWriter(writer)
    for number in range(2000):
        log.emit(record(f"{number}".ljust(99)))
    with monkeypatch.context() as patch:
        patch.setattr(logwriter, "_FLUSH_SECONDS", 0.01)
        log.flush()
    assert log.dropped > 1000
    lines: list[str] = []

    def told() -> bool:
        lines.extend(read_all(reader))
        counts = [re.search(r"event=log_dropped lines=(\d+):", line) for line in lines]
        return sum(int(found[1]) for found in counts if found) == log.dropped

    wait_until(told, 20, "every gap is told")
    # The notice overtakes the waiting lines, so the queue may still be full.
    log.flush()
    log.emit(record("last"))
    log.flush()
    assert "last" in read_all(reader)[-1]


def test_a_closed_descriptor_is_harmless(pipe: tuple[int, int]) -> None:
    reader, writer = pipe
    os.close(reader)
    log = LogWriter(writer)
    log.emit(record("nobody hears"))
    log.flush()
    assert log.dropped == 1


def test_a_record_that_cannot_be_formatted_is_harmless(
    pipe: tuple[int, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logging, "raiseExceptions", False)
    reader, writer = pipe
    log = LogWriter(writer)
    log.emit(logging.LogRecord("rrdns", logging.INFO, "", 0, "%d", ("no number",), None))
    log.emit(record("the next"))
    log.flush()
    assert read_all(reader) == ["the next"]
