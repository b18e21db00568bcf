"""Tests saving transferred zones and restoring them after a restart."""

import asyncio
import threading
import time
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from support.waiting import until

from rrdns.features.primaries.saving import PrimarySaves, restored
from rrdns.features.primaries.store import PrimariesFile
from rrdns.features.primaries.versions import ZoneVersion
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import SOA
from rrdns.model.zones import RRset

SHOP, BANK = from_text("shop.test"), from_text("bank.test")
SOA_OF_SHOP = RRset(SOA, 60, (SHOP + SHOP + bytes(3) + b"\7" + bytes(16),))


async def test_a_write_to_a_full_disk_is_retried(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    directory = tmp_path / "missing"
    file = PrimariesFile(directory)
    held: dict[Name, PrimaryZone] = {}
    saves = PrimarySaves(file, held)
    for name in (SHOP, BANK):
        held[name] = PrimaryZone().taken(ZoneVersion(SOA_OF_SHOP, {}), time.monotonic())
        saves.note(name, is_new=True)
    for _ in range(3):
        await saves.save()
    # A later timestamp-only update must not cancel the pending save of the zone's contents.
    saves.note(SHOP, is_new=False)
    del held[BANK]
    directory.mkdir()
    await saves.save()
    assert [line.partition(" ")[0] for line in caplog.messages] == ["event=save_failed"]
    saved = restored(file)
    assert {name: zone.serial for name, zone in saved.items()} == {SHOP: 7}


async def test_an_unexpected_error_is_retried_too(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = PrimariesFile(tmp_path)
    held = {SHOP: PrimaryZone().taken(ZoneVersion(SOA_OF_SHOP, {}), time.monotonic())}
    saves = PrimarySaves(file, held)
    saves.note(SHOP, is_new=True)
    with monkeypatch.context() as patch:
        patch.setattr(PrimariesFile, "save", lambda *_: [][0])
        await saves.save()
    assert "event=save_failed" in caplog.text
    await saves.save()
    assert restored(file).keys() == {SHOP}


async def test_shutdown_waits_for_a_write_in_progress(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file, has_begun, may_end = PrimariesFile(tmp_path), threading.Event(), threading.Event()
    held = {SHOP: PrimaryZone().taken(ZoneVersion(SOA_OF_SHOP, {}), time.monotonic())}
    saves, save = PrimarySaves(file, held), PrimariesFile.save

    def slowly(*what: Any) -> None:
        has_begun.set()
        assert may_end.wait(60)
        save(*what)

    monkeypatch.setattr(PrimariesFile, "save", slowly)
    async with AsyncExitStack() as stack:
        stack.push_async_callback(saves.save)
        saves.start(stack)
        saves.note(SHOP, is_new=True)
        assert await asyncio.to_thread(has_begun.wait, 60)
        closing = asyncio.create_task(stack.aclose())
        await until(lambda: saves._writing._waiters, "the shutdown to wait for the write")
        assert not closing.done()
        may_end.set()
        await closing
    assert restored(file).keys() == {SHOP}
