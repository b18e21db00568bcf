"""Runs long work in a child process that gets only idle CPU time.

A thread would compete for the GIL with the threads that answer queries. The work must be a
module-level function, because it is pickled along with its arguments and result.
"""

import os
import pickle
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from subprocess import PIPE
from typing import Any

from rrdns.process.signals import blocking_signals, ignore_signals

_COMMAND = (sys.executable, "-P", "-m", __name__)


class WorkerProcess:
    """A child process that runs calls one at a time, from the first `call` until `close`.

    `used_seconds` is the total CPU time of all calls.
    """

    def __init__(self) -> None:
        self.used_seconds = 0.0
        self._process: subprocess.Popen[bytes] | None = None
        self._working = threading.Lock()

    def call[**P, T](self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Run `work` in the child process and return its result.

        Raises OSError if the process cannot be started or dies.
        """
        with self._working:
            if self._process is None:
                with blocking_signals():
                    self._process = subprocess.Popen(_COMMAND, stdin=PIPE, stdout=PIPE)  # noqa: S603
            requests, results = self._process.stdin, self._process.stdout
            assert requests is not None  # noqa: S101 - pipes were asked for
            assert results is not None  # noqa: S101
            try:
                pickle.dump((work, args, kwargs), requests)
                requests.flush()
                result: T
                result, seconds = pickle.load(results)  # noqa: S301 - our own process wrote it
            except (OSError, EOFError, pickle.UnpicklingError) as error:
                self._end()
                raise ChildProcessError("the background worker process has died") from error
            self.used_seconds += seconds
            return result

    def close(self) -> None:
        """Kill the process, aborting any running call; a later call starts a new process."""
        if (process := self._process) is not None:
            process.kill()
            with self._working:
                self._end()

    def _end(self) -> None:
        process, self._process = self._process, None
        if process is not None:
            with suppress(OSError), process:
                process.kill()


def run() -> None:
    """Run pickled calls from stdin and write their results to stdout, until end of file."""
    # Stop and reload signals are meant for the server; this process exits when stdin closes.
    ignore_signals()
    # If the server dies during a piece of work, exit without a traceback.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    # Some platforms have no SCHED_IDLE.
    with suppress(OSError, AttributeError):
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    requests, results = sys.stdin.buffer, sys.stdout.buffer
    while requests.peek(1):  # type: ignore[union-attr]
        work, args, kwargs = pickle.load(requests)  # noqa: S301 - the server wrote it
        started = time.process_time()
        result: Any = work(*args, **kwargs)
        pickle.dump((result, time.process_time() - started), results)
        results.flush()


if __name__ == "__main__":
    run()
