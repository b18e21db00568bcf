"""Asks primaries for zones, a few at a time; large ones on an event loop of its own."""

import asyncio
import time
from collections.abc import Callable, Coroutine

from rrdns.features.primaries.client import Fetched, fetch
from rrdns.features.primaries.model import Primary, PrimarySettings, PrimarySource
from rrdns.features.primaries.transfers import Fault, TransferError
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import Name
from rrdns.process.loop_thread import EventLoopThread

_AT_ONCE = 10
# One zone of this size is asked for sooner than the other event loop wakes up, and its answer read.
_SMALL_OCTETS = 8192
# While a primary is away, its zones are not asked for one by one.
_AWAY_SECONDS = 10.0


class AwayError(Exception):
    """The primaries of a source did not answer a moment ago; the text has the reason."""


class PrimaryFetches:
    """Transfers zones, and knows which primaries are away; `on_end` is called after each one."""

    def __init__(self, on_end: Callable[[], None]) -> None:
        self._on_end = on_end
        self._loop_thread: EventLoopThread | None = None
        self._under_way = 0
        self._slots = asyncio.Semaphore(_AT_ONCE)
        # Until when the primaries of a source are away, and why. A reload may name others.
        self._away: dict[tuple[Primary, ...], tuple[float, str]] = {}
        # Primaries that do not answer IXFR.
        self._mute: dict[Primary, float] = {}

    @property
    def is_free(self) -> bool:
        """Whether another transfer can begin at once."""
        return self._under_way < _AT_ONCE

    async def stop(self) -> None:
        """End the event loop of the transfers."""
        if self._loop_thread is not None:
            await self._loop_thread.stop()

    def is_back(self, source: PrimarySource) -> None:
        """Ask the primaries of a source again: one of them was heard."""
        self._away.pop(source.primaries, None)

    async def fetch(
        self,
        name: Name,
        source: PrimarySource,
        held: PrimaryZone,
        told_by: str | None,
        bounds: PrimarySettings,
    ) -> Fetched:
        """Return what the primaries have; raises TransferError, or AwayError without asking.

        `told_by` is the address that told of a change.
        """
        # The one that tells of a change has it.
        primaries = sorted(source.primaries, key=lambda primary: primary.address != told_by)
        self._under_way += 1
        try:
            # Zones that expired together come here together.
            async with self._slots:
                until, text = self._away.get(source.primaries, (0.0, ""))
                if time.monotonic() < until:
                    raise AwayError(text)
                asking = self._fetch(name, primaries, held, bounds)
                if self._under_way == 1 and 0 < len(held.octets or b"") <= _SMALL_OCTETS:
                    found = await asking
                else:
                    found = await self._on_loop_thread(asking)
                self.is_back(source)
                return found
        except TransferError as error:
            if error.fault is Fault.UNREACHABLE:
                pause = min(_AWAY_SECONDS, held.timers.retry_seconds)
                self._away[source.primaries] = time.monotonic() + pause, str(error)
            raise
        finally:
            self._under_way -= 1
            self._on_end()

    async def _on_loop_thread(self, asking: Coroutine[None, None, Fetched]) -> Fetched:
        if self._loop_thread is None:
            self._loop_thread = EventLoopThread("transfers", lambda _: None)
            await self._loop_thread.start()
        return await self._loop_thread.run(asking)

    async def _fetch(
        self, name: Name, primaries: list[Primary], held: PrimaryZone, bounds: PrimarySettings
    ) -> Fetched:
        known = None if held.begins_anew(time.monotonic()) else held.version
        return await fetch(name, primaries, known, bounds, self._mute)
