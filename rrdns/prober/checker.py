"""The checker: a process that checks all targets, independent of the server's load.

It has its own interpreter, event loop and open-file limit. So DNS queries, HTTP requests and
reloads cannot delay a probe, and an expensive TLS handshake cannot delay a DNS response. The
process exits when the server closes its end of the channel.
"""

import asyncio
import gc
import logging
import socket
import sys
from collections import deque
from contextlib import suppress

from rrdns.health.state import TargetState
from rrdns.model.targets import CheckKind, TargetKey
from rrdns.prober.command_check import MAX_COMMANDS
from rrdns.prober.messages import (
    Channel,
    Line,
    Outvoted,
    Overridden,
    ProbeNow,
    Report,
    Request,
    Reset,
    Watch,
)
from rrdns.prober.scheduler import Scheduler
from rrdns.process.descriptors import allow
from rrdns.process.logs import traceback_text
from rrdns.process.signals import ignore_signals
lazy from rrdns.process.privileges import become

_log = logging.getLogger("rrdns.health")

_REPORT_SECONDS = 0.5
_REST_SECONDS = 0.02
_MAX_LINES = 1000
# File descriptors reserved for the channel, the event loop and name resolution.
_OTHER_FILES = 32
# File descriptors per running command check: its pipes and its process handle.
_FILES_PER_COMMAND = 4


class Checker:
    """Executes the server's requests, and sends it reports with the health check results."""

    def __init__(self) -> None:
        self.ended = asyncio.Event()
        self.channel = Channel(self._receive, self.ended.set)
        self._scheduler = Scheduler(concurrency=1, on_change=self._report_change)
        self._lines: deque[logging.LogRecord] = deque(maxlen=_MAX_LINES)
        self._reported: dict[TargetKey, TargetState] = {}
        self._rest: asyncio.TimerHandle | None = None
        logging.getLogger().handlers[:] = [_LogBuffer(self._lines)]

    async def work(self) -> None:
        """Send periodic reports until the server closes the channel."""
        while not self.ended.is_set():
            self._report()
            with suppress(TimeoutError):
                async with asyncio.timeout(_REPORT_SECONDS):
                    await self.ended.wait()
        await self._scheduler.close()

    def _receive(self, request: Request) -> None:
        try:
            self._take(request)
        except Exception:
            # The server replaces this process. It must get the log before the channel closes.
            _log.exception("event=checker_failed")
            self._report()
            self.channel.close()

    def _take(self, request: Request) -> None:
        match request:
            case ProbeNow(target, all_checks=True):
                self._scheduler.check_anew(target)
            case ProbeNow(target):
                self._scheduler.probe_now(target)
            case Outvoted(target, was_alone):
                self._scheduler.note_outvoted(target, was_alone=was_alone)
            case Overridden(overrides, at):
                self._scheduler.set_overrides(overrides, at)
            case Reset(assessments, at):
                self._scheduler.reset(assessments, at)
            case _:
                self._watch(request)

    def _watch(self, request: Watch) -> None:
        logging.getLogger().setLevel(request.level)
        if request.user is not None:
            become(request.user, directories=(), readable=())
        self._scheduler.set_concurrency(_allowed_concurrency(request))
        self._scheduler.set_targets(request.targets, request.states, request.used_by)
        watched = self._scheduler.states
        self._reported = {key: state for key, state in self._reported.items() if key in watched}

    def _report_change(self, key: TargetKey, state: TargetState) -> None:
        """Send one target's new state at once, and schedule a full report shortly afterwards.

        If a full report is already scheduled, the state is sent with it instead: the server batches
        such changes anyway.
        """
        if self._rest is None:
            self._rest = asyncio.get_running_loop().call_later(_REST_SECONDS, self._report)
            if self.channel.is_clear:
                troubles = tuple(self._scheduler.troubles())
                self.channel.send(Report({key: state}, {}, 0, troubles, ()))
                self._reported[key] = state

    def _report(self) -> None:
        if self._rest is not None:
            self._rest.cancel()
            self._rest = None
        if not self.channel.is_clear:
            # The server has not read the previous report yet. The next report will include these
            # changes.
            return
        scheduler, reported = self._scheduler, self._reported
        states = {
            key: state for key, state in scheduler.states.items() if reported.get(key) is not state
        }
        failures, voided = scheduler.take_counts()
        lines = tuple(map(_line, self._lines))
        self._lines.clear()
        self.channel.send(Report(states, failures, voided, tuple(scheduler.troubles()), lines))
        reported |= states


def _allowed_concurrency(request: Watch) -> int:
    """Raise the limit of open files; return how many probes of each kind fit within it."""
    kinds = {*target.settings.intervals for target in request.targets}
    reserved = _OTHER_FILES + (CheckKind.COMMAND in kinds) * MAX_COMMANDS * _FILES_PER_COMMAND
    connecting_kinds = max(1, len(kinds - {CheckKind.COMMAND}))
    files = allow(request.concurrency * connecting_kinds + reserved)
    return max(1, min(request.concurrency, (files - reserved) // connecting_kinds))


class _LogBuffer(logging.Handler):
    """Keeps log records until the next report; only the latest ones if there are too many."""

    def __init__(self, lines: deque[logging.LogRecord]) -> None:
        super().__init__()
        self._lines = lines

    def emit(self, record: logging.LogRecord) -> None:
        """Buffer a log record until the next report."""
        self._lines.append(record)


def _line(record: logging.LogRecord) -> Line:
    exception = traceback_text(record.exc_info) if record.exc_info else None
    return Line(record.name, record.levelno, record.created, record.getMessage(), exception)


def run(descriptor: int) -> None:
    """Run the checker on this end of the channel, until the other end is closed."""
    # Signals such as Ctrl-C are meant for the server; the checker exits when the server does.
    ignore_signals()
    gc.freeze()
    asyncio.run(_run(socket.socket(fileno=descriptor)))


async def _run(own: socket.socket) -> None:
    checker = Checker()
    await asyncio.get_running_loop().create_unix_connection(lambda: checker.channel, sock=own)
    await checker.work()


if __name__ == "__main__":
    run(int(sys.argv[1]))
