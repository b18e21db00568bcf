"""Tests the limit on concurrent transfers, and the handling of unreachable primaries."""

import asyncio
import time
from dataclasses import replace
from threading import current_thread

import pytest
from support.waiting import until

from rrdns.features.primaries.client import TransferResult
from rrdns.features.primaries.fetching import PrimariesUnreachableError, PrimaryFetches
from rrdns.features.primaries.model import Primary, PrimarySettings, PrimarySource
from rrdns.features.primaries.transfers import Fault, TransferError
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import SOA, TXT
from rrdns.model.zones import RRset

ONE, OTHER = Primary("192.0.2.1"), Primary("192.0.2.2")
SOURCE = PrimarySource("panel", "default", (ONE, OTHER), ())


class Asking:
    """A fake for zone transfers: each one takes a moment, then fails."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("rrdns.features.primaries.fetching.fetch", self._fetch)
        self.fault = Fault.REFUSED
        self.silent: Primary | None = None
        self.asked: list[list[Primary]] = []
        self.held = PrimaryZone()
        self.threads: set[str] = set()
        self.running = self.most = 0
        self.held_until_running = 1
        self.fetches = PrimaryFetches(lambda: None)

    async def _fetch(self, _: Name, primaries: list[Primary], *__, on_outcome) -> TransferResult:
        self.threads.add(current_thread().name)
        self.running += 1
        self.most = max(self.most, self.running)
        await until(lambda: self.most >= self.held_until_running, "more transfers")
        await asyncio.sleep(0.01)
        self.running -= 1
        self.asked.append(primaries)
        if self.silent is not None:
            on_outcome(self.silent, TransferError(Fault.TIMEOUT, "no"))
        raise TransferError(self.fault, "no")

    async def ask(
        self, name: str, notified_by: str | None = None, source: PrimarySource = SOURCE
    ) -> type[Exception]:
        """Try to transfer a zone, and return the type of the exception."""
        settings = PrimarySettings()
        try:
            await self.fetches.fetch(from_text(name), source, self.held, notified_by, settings)
        except (TransferError, PrimariesUnreachableError) as error:
            return type(error)
        raise AssertionError(name)


async def test_ten_zones_are_transferred_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    asking = Asking(monkeypatch)
    asking.held_until_running = 10
    await asyncio.gather(*(asking.ask(f"shop{number}.test") for number in range(40)))
    assert (asking.most, len(asking.asked)) == (10, 40)
    assert asking.fetches.is_free
    await asking.fetches.stop()


async def test_primaries_that_are_away_are_left_alone_for_a_while(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    asking = Asking(monkeypatch)
    asking.fault = Fault.UNREACHABLE
    assert await asking.ask("shop.test", "192.0.2.2") is TransferError
    assert await asking.ask("bank.test") is PrimariesUnreachableError
    # A source whose primaries changed in a reload is tried again at once.
    assert await asking.ask("bank.test", source=replace(SOURCE, primaries=(ONE,))) is TransferError
    # After a NOTIFY, the primaries are tried again at once, starting with its sender.
    asking.fetches.is_back(SOURCE)
    assert await asking.ask("bank.test") is TransferError
    assert asking.asked == [[OTHER, ONE], [ONE], [ONE, OTHER]]
    await asking.fetches.stop()


@pytest.mark.parametrize("octets", [1, 10_000])
async def test_a_transfer_does_not_run_on_the_main_event_loop(
    monkeypatch: pytest.MonkeyPatch, octets: int
) -> None:
    asking = Asking(monkeypatch)
    soa = RRset(SOA, 60, (bytes(22),))
    version = ZoneVersion(soa, {(b"", TXT): RRset(TXT, 60, (bytes(octets),))})
    asking.held = PrimaryZone().taken(version, time.monotonic())
    await asking.ask("shop.test")
    assert asking.threads == {"transfers"}
    await asking.fetches.stop()


async def test_only_the_first_zone_waits_for_a_silent_primary(monkeypatch) -> None:
    asking = Asking(monkeypatch)
    asking.silent = ONE
    for notified_by in (None, None, ONE.address):
        await asking.ask("shop.test", notified_by)
    assert asking.asked == [[ONE, OTHER], [OTHER, ONE], [ONE, OTHER]]
    await asking.fetches.stop()
