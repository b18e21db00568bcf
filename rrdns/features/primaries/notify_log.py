"""Rate-limited logging of rejected NOTIFY messages."""

import asyncio
import logging
import time
from collections.abc import Callable

from rrdns.model.names import Name, to_text

_log = logging.getLogger("rrdns.sources")

_AGAIN_SECONDS = 600.0
# Delay before logging a NOTIFY for an unknown zone: a primary announces a new zone shortly before
# its catalog lists it.
_CATALOG_SECONDS = 10.0
# Bounds the tracked entries, because anyone can send NOTIFY from a spoofed address.
_MAX_ENTRIES = 100


class RejectedNotifyLog:
    """Logs rejected NOTIFY messages, once per client and reason every ten minutes.

    `is_given` returns whether a zone is transferred from a primary.
    """

    def __init__(self, is_given: Callable[[Name], bool]) -> None:
        self._is_given = is_given
        self._muted_until: dict[tuple[str, str], float] = {}
        self._new: set[Name] = set()

    def hear(self, zone: Name, client: str, why: str) -> None:
        """Log a rejected NOTIFY; for an unknown zone, first wait for a catalog to list it."""
        if self._is_given(zone):
            self.log(zone, client, why)
        elif zone not in self._new and len(self._new) < _MAX_ENTRIES:
            self._new.add(zone)
            loop = asyncio.get_running_loop()
            loop.call_later(_CATALOG_SECONDS, self._recheck, zone, client, why)

    def _recheck(self, zone: Name, client: str, why: str) -> None:
        self._new.discard(zone)
        if not self._is_given(zone):
            self.log(zone, client, why)

    def log(self, zone: Name, client: str, why: str) -> None:
        """Log why a NOTIFY was ignored, unless this client and reason were logged recently."""
        now = time.monotonic()
        if self._muted_until.get((client, why), now) > now:
            return
        self._muted_until = {key: until for key, until in self._muted_until.items() if until > now}
        if len(self._muted_until) < _MAX_ENTRIES:
            self._muted_until[client, why] = now + _AGAIN_SECONDS
            shown = to_text(zone)
            _log.warning("event=notify_ignored zone=%s client=%s: %s", shown, client, why)
