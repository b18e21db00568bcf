"""Makes sure that a process ends in time, even with a dead disk or peer."""

import logging
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

_log = logging.getLogger("rrdns")


@contextmanager
def ending_in_time(seconds: float) -> Iterator[Callable[[], None]]:
    """Yield a function that exits the process after `seconds`, unless the block ends first.

    The exit code is 0. Any thread may call the function; only the first call counts.
    """
    begun, ended = threading.Event(), threading.Event()

    def wait() -> None:
        begun.wait()
        if not ended.wait(seconds):
            _end()

    # Start the thread now: when the process has to stop, it may be unable to start one.
    threading.Thread(target=wait, name="stop", daemon=True).start()
    try:
        yield begun.set
    finally:
        ended.set()
        begun.set()


def _end() -> None:
    _log.warning("event=stop_forced: exiting without waiting for a hung task")
    for handler in logging.getLogger().handlers:
        handler.flush()
    os._exit(0)
