"""Limits concurrent zone transfers, and runs them on a separate event loop."""

import asyncio
import time
from collections.abc import Callable, Coroutine

from rrdns.features.primaries.availability import Availability
from rrdns.features.primaries.client import TransferResult, fetch
from rrdns.features.primaries.model import Primary, PrimarySettings, PrimarySource
from rrdns.features.primaries.transfers import Fault, TransferError
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import Name
from rrdns.process.loop_thread import EventLoopThread
from rrdns.process.threads import THREAD_SHORTAGE, is_thread_shortage

_AT_ONCE = 10
# After the primaries were unreachable, fail their transfers at once for this long instead of
# letting each zone time out.
_AWAY_SECONDS = 10.0


class PrimariesUnreachableError(Exception):
    """A transfer was skipped because the primaries were unreachable a moment ago."""


class PrimaryFetches:
    """Runs zone transfers and remembers unreachable primaries; calls `on_end` after each."""

    def __init__(self, on_end: Callable[[], None]) -> None:
        self.availability = Availability()
        self._on_end = on_end
        self._loop_thread: EventLoopThread | None = None
        self._in_progress = 0
        self._slots = asyncio.Semaphore(_AT_ONCE)
        # For each set of unreachable primaries: when to try them again, and the error. The key is
        # not the source's name, because a reload may give a source different primaries.
        self._away: dict[tuple[Primary, ...], tuple[float, str]] = {}
        # Primaries that ignore IXFR, each with the time until which only AXFR is used.
        self._mute: dict[Primary, float] = {}

    @property
    def is_free(self) -> bool:
        """Whether another transfer can start without waiting."""
        return self._in_progress < _AT_ONCE

    async def stop(self) -> None:
        """Stop the transfer thread and its event loop."""
        if self._loop_thread is not None:
            await self._loop_thread.stop()

    def is_back(self, source: PrimarySource) -> None:
        """Mark the primaries of a source as reachable again."""
        self._away.pop(source.primaries, None)

    async def fetch(
        self,
        name: Name,
        source: PrimarySource,
        held: PrimaryZone,
        notified_by: str | None,
        bounds: PrimarySettings,
    ) -> TransferResult:
        """Transfer a zone from the primaries of its source.

        `notified_by` is the address that sent a NOTIFY for the zone, if any. Raises TransferError,
        or PrimariesUnreachableError without connecting if the primaries were just found
        unreachable.
        """
        loop = asyncio.get_running_loop()

        def on_outcome(primary: Primary, error: TransferError | None) -> None:
            loop.call_soon_threadsafe(self.availability.note, primary, error, time.monotonic())

        self._in_progress += 1
        try:
            # Many zones can expire at the same time, so limit the concurrent transfers.
            async with self._slots:
                until, text = self._away.get(source.primaries, (0.0, ""))
                if time.monotonic() < until:
                    raise PrimariesUnreachableError(text)
                version = None if held.accepts_any_serial(time.monotonic()) else held.version
                primaries = self.availability.in_order(source.primaries, time.monotonic())
                # Try the sender of the NOTIFY first: it certainly has the new version.
                primaries.sort(key=lambda primary: primary.address != notified_by)
                fetching = fetch(
                    name, primaries, version, bounds, self._mute, on_outcome=on_outcome
                )
                fetched = await self._on_loop_thread(fetching)
                self.is_back(source)
                return fetched
        except TransferError as error:
            if error.fault is Fault.UNREACHABLE:
                pause = min(_AWAY_SECONDS, held.timers.retry_seconds)
                self._away[source.primaries] = time.monotonic() + pause, str(error)
            raise
        finally:
            self._in_progress -= 1
            self._on_end()

    async def _on_loop_thread(
        self, fetching: Coroutine[None, None, TransferResult]
    ) -> TransferResult:
        try:
            if self._loop_thread is None:
                thread = EventLoopThread("transfers", lambda _: None)
                await thread.start()
                self._loop_thread = thread
            return await self._loop_thread.run(fetching)
        except RuntimeError as error:
            if not is_thread_shortage(error):
                raise
            # The zone is tried again after its retry interval.
            fetching.close()
            raise PrimariesUnreachableError(THREAD_SHORTAGE) from None
