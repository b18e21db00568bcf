"""Remembers the primaries that do not respond, so that not every zone waits for them."""

import logging
from collections.abc import Iterable
from itertools import takewhile
from typing import NamedTuple

from rrdns.features.primaries.model import Primary, PrimarySource
from rrdns.features.primaries.transfers import Fault, TransferError
from rrdns.status.concerns import Concern, Level

_log = logging.getLogger("rrdns.sources")

# How often one transfer tries a silent primary in its configured place again.
RETRY_SECONDS = 60.0
_SILENT = frozenset({Fault.UNREACHABLE, Fault.TIMEOUT})


class _Silence(NamedTuple):
    retry_at: float
    why: str


class Availability:
    """The primaries that did not respond to their last request; times are monotonic."""

    def __init__(self) -> None:
        self._silent: dict[Primary, _Silence] = {}

    def in_order(self, primaries: Iterable[Primary], now: float) -> list[Primary]:
        """Return the order for one transfer: silent primaries go last, unless a retry is due."""
        first, last = [], []
        for primary in primaries:
            silence = self._silent.get(primary)
            if silence is not None and now < silence.retry_at:
                last.append(primary)
                continue
            if silence is not None:
                self._silent[primary] = silence._replace(retry_at=now + RETRY_SECONDS)
            first.append(primary)
        return first + last

    def note(self, primary: Primary, error: TransferError | None, now: float) -> None:
        """Record the outcome of a request; a primary that refuses it has responded."""
        if error is not None and error.fault in _SILENT:
            if primary not in self._silent:
                _log.warning("event=primary_silent primary=%s: %s", primary, error)
            self._silent[primary] = _Silence(now + RETRY_SECONDS, str(error))
        elif self._silent.pop(primary, None) is not None:
            _log.info("event=primary_responds_again primary=%s", primary)

    def concerns(self, sources: Iterable[PrimarySource]) -> list[Concern]:
        """Return a warning for each silent primary that a later one replaces.

        If all primaries of a source are silent, the errors of its zones say so. A primary after a
        working one is not tried, so its old failure proves nothing.
        """
        silent, replaced = dict(self._silent), list[Primary]()
        for source in sources:
            skipped = list(takewhile(silent.__contains__, source.primaries))
            if len(skipped) < len(source.primaries):
                replaced += skipped
        return [
            Concern(
                Level.WARNING,
                f"the primary {primary} failed its last transfer ({silent[primary].why}), so the"
                " next one is used: repair it, or remove it from `primaries`",
            )
            for primary in dict.fromkeys(replaced)
        ]
