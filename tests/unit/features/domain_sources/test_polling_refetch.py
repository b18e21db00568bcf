"""Tests how long accepting a list waits for its source, in virtual time."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from support.stages.scheduler import VIRTUAL_TIME, now

from rrdns.features.domain_sources import polling
from rrdns.features.domain_sources.config import ApiDomains
from rrdns.model.sources import Source


@pytest.fixture
def anyio_backend():
    return VIRTUAL_TIME


@pytest.mark.parametrize(
    ("fetch_seconds", "is_fetching", "waited_seconds"),
    [(1, False, 2), (9, False, 18), (9, True, 27), (11, False, 10), (11, True, 10)],
)
async def test_only_a_source_that_needs_over_ten_seconds_is_given_up(
    monkeypatch, fetch_seconds, is_fetching, waited_seconds
):
    began = asyncio.Event()

    async def fetch(_):
        began.set()
        await asyncio.sleep(fetch_seconds)

    monkeypatch.setattr(polling, "_REFETCH_SECONDS", 10.0)
    monkeypatch.setattr(polling, "time", SimpleNamespace(monotonic=now))
    monkeypatch.setattr(polling.ListSource, "_refresh", fetch)
    source = polling.ListSource(
        Source("list", "default", ApiDomains()), 0, AsyncMock(), AsyncMock()
    )
    try:
        await source.tried.wait()
        if is_fetching:
            began.clear()
            await began.wait()
        start = now()
        await source.refetch()
        assert now() - start == pytest.approx(waited_seconds)
    finally:
        source.close()
