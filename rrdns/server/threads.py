"""The thread of a compiled loop, and how long it has waited for a core."""

import os
import signal
import threading
from collections.abc import Callable
from contextlib import suppress

# The kernel's scheduler statistics for a thread: its CPU time, and its time waiting for a core.
_SCHEDULE = "/proc/self/task/{}/schedstat"


class LoopThread:
    """Runs `work` in a thread of its own, from `start` until it returns by itself."""

    def __init__(self, name: str, work: Callable[[], None]) -> None:
        self._work = work
        self._schedule: int | None = None
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    def end(self) -> None:
        """Return when the work has ended, or at once if it was never started."""
        if self._thread.is_alive():
            self._thread.join()
        if self._schedule is not None:
            os.close(self._schedule)
            self._schedule = None

    @property
    def waited_seconds(self) -> float | None:
        """The time that the thread has waited for a core, None if the kernel does not report it."""
        if self._schedule is None and self._thread.is_alive():
            # Open the scheduler statistics only now: TCP threads never need them.
            with suppress(OSError):
                path = _SCHEDULE.format(self._thread.native_id)
                self._schedule = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
        if self._schedule is None:
            return None
        try:
            _running, waiting, _times = os.pread(self._schedule, 128, 0).split()
        except ProcessLookupError:
            # At a stop, the thread may end before the last reader does.
            return None
        return int(waiting) / 1e9

    def _run(self) -> None:
        # Signals are for the main thread, and would only wake this one.
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        self._work()
