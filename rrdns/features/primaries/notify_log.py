"""Tells of servers whose NOTIFY is not heard, as often as an operator can use it."""

import asyncio
import logging
import time
from collections.abc import Callable

from rrdns.model.names import Name, to_text

_log = logging.getLogger("rrdns.sources")

_AGAIN_SECONDS = 600.0
# A primary tells of a new zone a moment before its catalog lists it.
_CATALOG_SECONDS = 10.0
# Anybody can send such messages, under any address.
_MOST = 100


class Ignored:
    """Logs the first message of each client and reason, and again after a while.

    `is_given` tells whether a primary gives us a zone.
    """

    def __init__(self, is_given: Callable[[Name], bool]) -> None:
        self._is_given = is_given
        self._told: dict[tuple[str, str], float] = {}
        self._new: set[Name] = set()

    def hear(self, zone: Name, client: str, why: str) -> None:
        """Tell of a message; of one for a new zone only if no catalog lists that soon."""
        if self._is_given(zone):
            self.tell(zone, client, why)
        elif zone not in self._new and len(self._new) < _MOST:
            self._new.add(zone)
            loop = asyncio.get_running_loop()
            loop.call_later(_CATALOG_SECONDS, self._look_again, zone, client, why)

    def _look_again(self, zone: Name, client: str, why: str) -> None:
        self._new.discard(zone)
        if not self._is_given(zone):
            self.tell(zone, client, why)

    def tell(self, zone: Name, client: str, why: str) -> None:
        """Log why the NOTIFY of a client for a zone counts for nothing."""
        now = time.monotonic()
        if self._told.get((client, why), now) > now:
            return
        self._told = {key: until for key, until in self._told.items() if until > now}
        if len(self._told) < _MOST:
            self._told[client, why] = now + _AGAIN_SECONDS
            shown = to_text(zone)
            _log.warning("event=notify_ignored zone=%s client=%s: %s", shown, client, why)
