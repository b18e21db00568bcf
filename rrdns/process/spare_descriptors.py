"""Spare descriptors for one event loop, so that it can accept connections when none are left.

Each TCP, HTTP or control client needs a descriptor, and asyncio would only wait for a free one. So
some are held in reserve and released on a shortage. If that is not enough, idle connections are
closed.
"""

import asyncio
import errno
import logging
import time
from collections.abc import Callable
from typing import Any

from rrdns.process.descriptors import Reserve

_log = logging.getLogger("rrdns")

_RESERVE = 32
_POLL_SECONDS = 1.0
_LOG_AGAIN_SECONDS = 60.0
_NONE_LEFT = {errno.EMFILE, errno.ENFILE}

_ExceptionHandler = Callable[[asyncio.AbstractEventLoop, dict[str, Any]], object]


class SpareDescriptors:
    """Provides spare descriptors for the event loop that starts it.

    `shed` closes a number of idle connections, the longest idle ones first.
    """

    def __init__(self, shed: Callable[[int], None]) -> None:
        self._shed = shed
        self._reserve = Reserve(_RESERVE)
        self._timer: asyncio.TimerHandle | None = None
        self._shed_in_turn = False
        self._log_at = float("-inf")
        self._previous_handler: _ExceptionHandler | None = None

    def start(self) -> None:
        """Reserve descriptors, and install an exception handler that detects a shortage."""
        self._reserve.hold()
        loop = asyncio.get_running_loop()
        self._previous_handler = loop.get_exception_handler()
        loop.set_exception_handler(self._on_exception)

    def stop(self) -> None:
        """Release the reserve, and restore the loop's handling of errors."""
        asyncio.get_running_loop().set_exception_handler(self._previous_handler)
        if self._timer is not None:
            self._timer.cancel()
        self._reserve.let_go()

    def _on_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if not isinstance(error, OSError) or error.errno not in _NONE_LEFT:
            if self._previous_handler is None:
                loop.default_exception_handler(context)
            else:
                self._previous_handler(loop, context)
            return
        # asyncio retries accept() several times per loop iteration: close connections once.
        if self._timer is None:
            self._begin(error)
        elif not self._shed_in_turn:
            self._shed_in_turn = True
            loop.call_soon(self._turn_is_over)
            self._shed(_RESERVE)

    def _turn_is_over(self) -> None:
        self._shed_in_turn = False

    def _begin(self, error: OSError) -> None:
        now = time.monotonic()
        if now >= self._log_at:
            self._log_at = now + _LOG_AGAIN_SECONDS
            _log.error('event=shortage error="%s"', error.strerror)
        self._reserve.let_go()
        self._wait()

    def _wait(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(_POLL_SECONDS, self._retry_reserve)

    def _retry_reserve(self) -> None:
        if self._reserve.hold():
            self._timer = None
        else:
            self._wait()
