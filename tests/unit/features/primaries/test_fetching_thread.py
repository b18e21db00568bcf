"""Tests the start of the thread that runs zone transfers."""

import asyncio
import gc
import threading

import pytest

from rrdns.features.primaries.fetching import PrimariesUnreachableError, PrimaryFetches
from rrdns.features.primaries.model import Primary, PrimarySettings, PrimarySource
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import from_text

SOURCE = PrimarySource("panel", "default", (Primary("192.0.2.1"),), ())


@pytest.fixture
async def transfer(monkeypatch):
    async def fetch(*_arguments, **_options):
        return "transferred"

    monkeypatch.setattr("rrdns.features.primaries.fetching.fetch", fetch)
    fetches = PrimaryFetches(lambda: None)
    zone = from_text("shop.test")
    yield lambda: fetches.fetch(zone, SOURCE, PrimaryZone(), None, PrimarySettings())
    await fetches.stop()


async def test_transfers_resume_after_a_lack_of_threads(transfer, monkeypatch):
    def refuse(_thread):
        raise RuntimeError("can't start new thread")

    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse)
        with pytest.raises(PrimariesUnreachableError, match="cannot start a thread"):
            await transfer()
    assert await transfer() == "transferred"


async def test_cancelling_the_first_transfer_leaves_no_coroutine_behind(transfer, recwarn):
    task = asyncio.create_task(transfer())
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    del task
    assert await transfer() == "transferred"
    gc.collect(1)
    assert [each for each in recwarn if "never awaited" in str(each.message)] == []
