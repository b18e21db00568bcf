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
import time
from collections import deque
from collections.abc import Iterable
from contextlib import suppress

from rrdns.health.state import TargetState
from rrdns.model.targets import CheckKind, Reason, TargetKey
from rrdns.prober.messages import Channel, Line, ProbeNow, Report, Watch
from rrdns.prober.scheduler import Scheduler
from rrdns.prober.slow_checks import MAX_COMMANDS
from rrdns.process.descriptors import allow
from rrdns.process.signals import ignore_signals

_REPORT_SECONDS = 0.5
_REST_SECONDS = 0.02
# Pause after reporting a state change. If both processes share a CPU core, finishing the probe
# would otherwise preempt the server while it publishes the change.
_YIELD_SECONDS = 0.002
# The checker pauses after a state change at most once per this interval. The server batches further
# changes, so they are not urgent.
_CALM_SECONDS = 0.1
_MAX_LINES = 1000
# File descriptors reserved for the channel, the event loop and name resolution.
_OTHER_FILES = 32
# File descriptors per running command check: its pipes and its process handle.
_FILES_PER_COMMAND = 4


class Checker:
    """Executes the server's requests, and sends it reports with the health check results."""

    def __init__(self) -> None:
        self.ended = asyncio.Event()
        self.channel = Channel(self._take, self.ended.set)
        self._scheduler = Scheduler(
            concurrency=1, on_change=self._report_change, on_news=self._report_first
        )
        self._lines: deque[logging.LogRecord] = deque(maxlen=_MAX_LINES)
        self._reported: dict[TargetKey, TargetState] = {}
        self._counted: dict[tuple[TargetKey, Reason], int] = {}
        self._voided = 0
        self._calm_at = 0.0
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

    def _take(self, request: Watch | ProbeNow) -> None:
        if isinstance(request, ProbeNow):
            self._scheduler.probe_now(request.target)
            return
        logging.getLogger().setLevel(request.level)
        if request.user is not None:
            # Imported late: only a server that was started as root has to drop privileges.
            from rrdns.process.privileges import become

            become(request.user, directories=(), readable=())
        scheduler = self._scheduler
        scheduler.set_concurrency(_allowed_concurrency(request))
        scheduler.set_targets(
            request.targets, added_by_reload=request.added_by_reload, used_by=request.used_by
        )
        scheduler.restore(request.states)
        watched = scheduler.states
        self._reported = {key: state for key, state in self._reported.items() if key in watched}

    def _report_change(self, key: TargetKey, state: TargetState) -> None:
        self._report_first(key, state)
        if (now := time.monotonic()) >= self._calm_at:
            self._calm_at = now + _CALM_SECONDS
            time.sleep(_YIELD_SECONDS)

    def _report_first(self, key: TargetKey, state: TargetState) -> None:
        """Send one target's new state at once, and schedule a full report shortly afterwards.

        If a full report is already scheduled, the state is sent with it instead: the server batches
        such changes anyway.
        """
        if self._rest is None:
            self._rest = asyncio.get_running_loop().call_later(_REST_SECONDS, self._report)
            if self.channel.is_clear:
                troubles = tuple(self._scheduler.troubles())
                # Flap damping counts a failure only if it arrives with the state that it caused.
                failures = self._take_failures((key, reason) for reason in Reason)
                self.channel.send(Report({key: state}, failures, 0, troubles, ()))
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
        failures = self._take_failures(scheduler.failures)
        lines = tuple(map(_line, self._lines))
        self._lines.clear()
        voided = scheduler.voided - self._voided
        self.channel.send(Report(states, failures, voided, tuple(scheduler.troubles()), lines))
        reported |= states
        # `_take_failures` only adds and updates counters. Replace them all with the scheduler's, to
        # drop the counters of removed targets.
        self._counted = dict(scheduler.failures)
        self._voided = scheduler.voided

    def _take_failures(
        self, counters: Iterable[tuple[TargetKey, Reason]]
    ) -> dict[tuple[TargetKey, Reason], int]:
        """Return how much these failure counters grew since they were last reported."""
        totals = self._scheduler.failures
        grown = {
            counter: totals[counter] - self._counted.get(counter, 0)
            for counter in counters
            if counter in totals and totals[counter] != self._counted.get(counter)
        }
        self._counted |= {counter: totals[counter] for counter in grown}
        return grown


def _allowed_concurrency(request: Watch) -> int:
    """Raise the limit of open files; return how many probes of each kind fit within it."""
    kinds = {kind for target in request.targets for kind in target.settings.slow_checks}
    reserved = _OTHER_FILES + (CheckKind.COMMAND in kinds) * MAX_COMMANDS * _FILES_PER_COMMAND
    connecting_kinds = 1 + len(kinds - {CheckKind.COMMAND})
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
    exception = None
    if record.exc_info:
        exception = logging.Formatter().formatException(record.exc_info)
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
