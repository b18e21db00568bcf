"""Helpers that wait for a condition instead of sleeping for a fixed time.

The deadline is long, because a busy machine is slow. It only ends a test that would otherwise hang.
"""

import asyncio
import inspect
import os
import selectors
import threading
import time
from collections.abc import Callable
from typing import IO

# For a program, a thread or a reply. It is well below the limit of pytest-timeout, which interrupts
# a test only once and so cannot end a wait in the clean-up.
DEADLINE_SECONDS = 120.0
# Pause in proportion to the time that a poll took, and to the time spent waiting so far, so that
# polling leaves CPU for other tests.
_PAUSE_BY_ASKING = 3
_PAUSE_BY_WAITING = 0.15
_LONGEST_PAUSE_SECONDS = 0.5


def wait_until[T](
    condition: Callable[[], T],
    deadline_seconds: float,
    what: str,
    *,
    pause_seconds: float = 0.01,
) -> T:
    """Return the condition's first true value; AssertionError names `what` after the deadline."""
    start = time.monotonic()
    while True:
        begun = time.monotonic()
        value = condition()
        if value:
            return value
        now = time.monotonic()
        if now - start > deadline_seconds:
            raise AssertionError(f"{what}: not within {deadline_seconds} s (last: {value!r})")
        pause = max(_PAUSE_BY_ASKING * (now - begun), _PAUSE_BY_WAITING * (now - start))
        time.sleep(max(min(pause, _LONGEST_PAUSE_SECONDS), pause_seconds))


def join(thread: threading.Thread) -> None:
    """Wait for the end of a thread. Make it a daemon, or pytest waits for it again at exit."""
    thread.join(DEADLINE_SECONDS)
    assert not thread.is_alive(), f"{thread.name} did not end within {DEADLINE_SECONDS} s"


def read_line(pipe: IO[str]) -> str:
    """Return the next line of a program's output; empty if the program has closed the pipe."""
    # Read single bytes, because `select` cannot see what the file object has buffered.
    end, line = time.monotonic() + DEADLINE_SECONDS, b""
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        while not line.endswith(b"\n"):
            is_ready = selector.select(end - time.monotonic())
            assert is_ready, f"no whole line within {DEADLINE_SECONDS} s: {line!r}"
            if not (byte := os.read(pipe.fileno(), 1)):
                break
            line += byte
    return line.decode()


async def until(
    condition: Callable[[], object], what: str = "the condition", *, deadline_seconds: float = 60.0
) -> None:
    """Let the event loop run until `condition` is true; it may be a coroutine function.

    AssertionError names `what` after the deadline.
    """
    try:
        async with asyncio.timeout(deadline_seconds):
            while True:
                value = condition()
                if await value if inspect.isawaitable(value) else value:
                    return
                await asyncio.sleep(0.005)
    except TimeoutError:
        raise AssertionError(f"{what}: not within {deadline_seconds} s") from None
