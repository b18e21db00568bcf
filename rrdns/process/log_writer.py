"""Writes the log in a thread, so that no slow reader or disk delays the server.

A pipe that is not read fills up after 64 KiB, and a write to it then blocks forever. So lines wait
in a bounded queue. Lines that do not fit are dropped, and their number is logged later.
"""

import logging
import os
import select
import threading
from collections import deque
from contextlib import suppress

_MAX_WAITING_BYTES = 1024 * 1024
# How long `flush` waits for a slow reader when the process exits.
_FLUSH_SECONDS = 1.0


class LogWriter(logging.Handler):
    """Writes records to a descriptor as lines; `dropped` counts the lost ones."""

    def __init__(self, descriptor: int) -> None:
        super().__init__()
        self.dropped = 0
        self._descriptor = descriptor
        self._waiting: deque[bytes] = deque()
        self._octets = 0
        self._unreported = 0
        self._changed = threading.Condition(threading.Lock())
        self._thread: threading.Thread | None = None

    def emit(self, record: logging.LogRecord) -> None:
        """Queue a record's line; never blocks."""
        try:
            line = self._line(record)
        except Exception:
            self.handleError(record)
            return
        with self._changed:
            if self._octets + len(line) > _MAX_WAITING_BYTES:
                self.dropped += 1
                self._unreported += 1
                return
            self._waiting.append(line)
            self._octets += len(line)
            if self._thread is None:
                thread = threading.Thread(target=self._write_all, name="log", daemon=True)
                # If no thread can be started now, the next record tries again.
                with suppress(RuntimeError):
                    thread.start()
                    self._thread = thread
            self._changed.notify_all()

    def flush(self) -> None:
        """Wait until all lines are written, but for a second at most."""
        with self._changed:
            self._changed.wait_for(lambda: not self._octets, _FLUSH_SECONDS)

    def _line(self, record: logging.LogRecord) -> bytes:
        return self.format(record).encode(errors="backslashreplace") + b"\n"

    def _write_all(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._waiting)
                line = self._waiting.popleft()
            written = self._write(line)
            with self._changed:
                self._octets -= len(line)
                if not written:
                    self.dropped += 1
                    self._unreported += 1
                elif self._unreported:
                    notice = self._line(_dropped_record(self._unreported))
                    self._unreported = 0
                    self._waiting.appendleft(notice)
                    self._octets += len(notice)
                self._changed.notify_all()

    def _write(self, line: bytes) -> bool:
        """Write a line, waiting for the reader; return False on failure (closed, a full disk)."""
        while line:
            try:
                line = line[os.write(self._descriptor, line) :]
            except BlockingIOError:
                # Another process has made the shared terminal or pipe non-blocking.
                poller = select.poll()
                poller.register(self._descriptor, select.POLLOUT)
                poller.poll()
            except OSError:
                return False
        return True


def _dropped_record(lines: int) -> logging.LogRecord:
    message = (
        "event=log_dropped lines=%d: log lines were lost because the log reader stalled or the"
        " disk was full"
    )
    return logging.LogRecord("rrdns", logging.WARNING, __file__, 0, message, (lines,), None)
