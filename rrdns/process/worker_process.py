"""Runs long work in a process of its own, which takes only the time that nobody else wants.

A thread would share the interpreter with those that answer queries. Work is a function of some
module with its arguments; these and the result are pickled.
"""

import pickle
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from subprocess import PIPE
from typing import Any, ParamSpec, TypeVar

from rrdns.process.priority import be_idle
from rrdns.process.signals import blocking_signals, ignore_signals

P = ParamSpec("P")
T = TypeVar("T")


class WorkerProcess:
    """A process that does one piece of work after the other, from the first `call` until `close`.

    `used_seconds` is the time on a core that all work took.
    """

    def __init__(self) -> None:
        self.used_seconds = 0.0
        self._process: subprocess.Popen[bytes] | None = None
        self._working = threading.Lock()

    def call(self, work: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Return what `work` returns.

        Raises OSError where there is no process for it, or where that dies.
        """
        with self._working:
            if self._process is None:
                command = [sys.executable, "-P", "-m", __name__]
                with blocking_signals():
                    self._process = subprocess.Popen(command, stdin=PIPE, stdout=PIPE)  # noqa: S603
            to, back = self._process.stdin, self._process.stdout
            assert to is not None  # noqa: S101 - pipes were asked for
            assert back is not None  # noqa: S101
            try:
                pickle.dump((work, args, kwargs), to)
                to.flush()
                result: T
                result, seconds = pickle.load(back)  # noqa: S301 - our own process wrote it
            except (OSError, EOFError, pickle.UnpicklingError) as error:
                self._end()
                raise ChildProcessError("the process for long work has died") from error
            self.used_seconds += seconds
            return result

    def close(self) -> None:
        """End the process, and what it does just now; a later call starts another one."""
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
    """Do what is asked for on standard input, until that ends."""
    # They are for the server, and we end with it.
    ignore_signals()
    # If the server dies during a piece of work, exit without a traceback.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    be_idle()
    asked, back = sys.stdin.buffer, sys.stdout.buffer
    while asked.peek(1):  # type: ignore[union-attr]
        work, args, kwargs = pickle.load(asked)  # noqa: S301 - the server wrote it
        started = time.process_time()
        result: Any = work(*args, **kwargs)
        pickle.dump((result, time.process_time() - started), back)
        back.flush()


if __name__ == "__main__":
    run()
