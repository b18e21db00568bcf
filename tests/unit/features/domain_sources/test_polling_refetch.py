"""Tests how long an operator's command waits for a source, in virtual time."""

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
    ("asked_at", "since", "done_at"),
    [(1, -1, 2), (3, -1, 3), (1, 1, 4.1), (3, 3, 5)],
    ids=["running", "done", "older and running", "in the pause"],
)
async def test_only_an_older_fetch_is_repeated_and_without_a_long_pause(
    monkeypatch, asked_at, since, done_at
):
    monkeypatch.setattr(polling, "_PAUSE_SECONDS", 0.1)
    monkeypatch.setattr(polling, "time", SimpleNamespace(monotonic=now))
    monkeypatch.setattr(polling.ListSource, "_refresh", lambda _: asyncio.sleep(2))
    start = now()
    source = polling.ListSource(
        Source("list", "default", ApiDomains()), 0, AsyncMock(), AsyncMock()
    )
    try:
        await asyncio.sleep(asked_at)
        assert await source.refetch(start + since)
        assert now() - start == pytest.approx(done_at)
    finally:
        source.close()
