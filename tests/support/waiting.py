"""Helpers that wait for a condition instead of sleeping for a fixed time.

The deadline is long, because a busy machine is slow. It only ends a test that would otherwise hang.
"""

import asyncio
import inspect
import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")
# Pause in proportion to the time that a poll took, and to the time spent waiting so far, so that
# polling leaves CPU for other tests.
_PAUSE_BY_ASKING = 3
_PAUSE_BY_WAITING = 0.15
_LONGEST_PAUSE_SECONDS = 0.5


def wait_until(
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
