"""The checker: a process that checks all targets, independent of the server's load.

It has an interpreter, an event loop and a limit of open files of its own. So no query, page or
reload takes its time, and a node that makes a handshake expensive costs no answer. It ends when the
server's end of the channel is closed.
"""

import asyncio
import gc
import logging
import socket
import sys
import time
from collections import deque
from contextlib import suppress

from rrdns.health.state import TargetState
from rrdns.model.targets import CheckKind, Reason, TargetKey
from rrdns.prober.messages import Channel, Hurry, Line, Report, Watch
from rrdns.prober.scheduler import Scheduler
from rrdns.prober.slow_checks import MAX_COMMANDS
from rrdns.process.descriptors import allow
from rrdns.process.signals import ignore_signals

_REPORT_SECONDS = 0.5
_REST_SECONDS = 0.02
# On a core that both share, the end of a probe would interrupt the publish of its verdict.
_GIVE_WAY_SECONDS = 0.002
# The server publishes the further changes of this time together: none of them is in a hurry.
_CALM_SECONDS = 0.1
_MOST_LINES = 1000
# Beside those of probes: the channel, the event loop's own, name resolution.
_OTHER_FILES = 32
# The pipes and the process handle of a running command.
_FILES_PER_COMMAND = 4


class Checker:
    """Carries out the server's requests, and reports."""

    def __init__(self) -> None:
        self.ended = asyncio.Event()
        self.channel = Channel(self._take, self.ended.set)
        self._scheduler = Scheduler(
            concurrency=1, on_change=self._report_change, on_news=self._report_first
        )
        self._lines: deque[logging.LogRecord] = deque(maxlen=_MOST_LINES)
        self._told: dict[TargetKey, TargetState] = {}
        self._counted: dict[tuple[TargetKey, Reason], int] = {}
        self._voided = 0
        self._calm_at = 0.0
        self._rest: asyncio.TimerHandle | None = None
        logging.getLogger().handlers[:] = [_Keeper(self._lines)]

    async def work(self) -> None:
        """Report until the server has ended."""
        while not self.ended.is_set():
            self._report()
            with suppress(TimeoutError):
                async with asyncio.timeout(_REPORT_SECONDS):
                    await self.ended.wait()
        await self._scheduler.close()

    def _take(self, request: Watch | Hurry) -> None:
        if isinstance(request, Hurry):
            self._scheduler.hurry(request.target)
            return
        logging.getLogger().setLevel(request.level)
        if request.user is not None:
            # Only a server that was started as root needs it.
            from rrdns.process.privileges import become

            become(request.user, directories=(), readable=())
        scheduler = self._scheduler
        scheduler.set_concurrency(_allowed_concurrency(request))
        scheduler.set_targets(
            request.targets, added_by_reload=request.added_by_reload, used_by=request.used_by
        )
        scheduler.restore(request.states)
        watched = scheduler.states
        self._told = {key: state for key, state in self._told.items() if key in watched}

    def _report_change(self, key: TargetKey, state: TargetState) -> None:
        self._report_first(key, state)
        if (now := time.monotonic()) >= self._calm_at:
            self._calm_at = now + _CALM_SECONDS
            time.sleep(_GIVE_WAY_SECONDS)

    def _report_first(self, key: TargetKey, state: TargetState) -> None:
        """Report a changed state alone and at once; the rest follows when answers have changed.

        Changes meanwhile are part of that rest: the server publishes them together anyway.
        """
        if self._rest is None:
            self._rest = asyncio.get_running_loop().call_later(_REST_SECONDS, self._report)
            if self.channel.is_clear:
                troubles = tuple(self._scheduler.troubles())
                self.channel.send(Report({key: state}, {}, 0, troubles, ()))
                self._told[key] = state

    def _report(self) -> None:
        if self._rest is not None:
            self._rest.cancel()
            self._rest = None
        if not self.channel.is_clear:
            # The server is busy. It gets everything at once when it reads again.
            return
        scheduler, told = self._scheduler, self._told
        states = {
            key: state for key, state in scheduler.states.items() if told.get(key) is not state
        }
        failures = {
            key: count - self._counted.get(key, 0)
            for key, count in scheduler.failures.items()
            if count != self._counted.get(key)
        }
        lines = tuple(map(_line, self._lines))
        self._lines.clear()
        voided = scheduler.voided - self._voided
        self.channel.send(Report(states, failures, voided, tuple(scheduler.troubles()), lines))
        told |= states
        self._counted = dict(scheduler.failures)
        self._voided = scheduler.voided


def _allowed_concurrency(request: Watch) -> int:
    """Raise the limit of open files; return how many probes of each kind fit within it."""
    kinds = {kind for target in request.targets for kind in target.settings.slow_checks}
    reserved = _OTHER_FILES + (CheckKind.COMMAND in kinds) * MAX_COMMANDS * _FILES_PER_COMMAND
    connecting_kinds = 1 + len(kinds - {CheckKind.COMMAND})
    files = allow(request.concurrency * connecting_kinds + reserved)
    return max(1, min(request.concurrency, (files - reserved) // connecting_kinds))


class _Keeper(logging.Handler):
    """Keeps log records until the next report; only the latest ones if there are too many."""

    def __init__(self, lines: deque[logging.LogRecord]) -> None:
        super().__init__()
        self._lines = lines

    def emit(self, record: logging.LogRecord) -> None:
        """Keep a record."""
        self._lines.append(record)


def _line(record: logging.LogRecord) -> Line:
    exception = None
    if record.exc_info:
        exception = logging.Formatter().formatException(record.exc_info)
    return Line(record.name, record.levelno, record.created, record.getMessage(), exception)


def run(descriptor: int) -> None:
    """Run the checker on this end of the channel, until the other end is closed."""
    # They are for the server, and we end with it.
    ignore_signals()
    gc.freeze()
    asyncio.run(_run(socket.socket(fileno=descriptor)))


async def _run(own: socket.socket) -> None:
    checker = Checker()
    await asyncio.get_running_loop().create_unix_connection(lambda: checker.channel, sock=own)
    await checker.work()


if __name__ == "__main__":
    run(int(sys.argv[1]))
