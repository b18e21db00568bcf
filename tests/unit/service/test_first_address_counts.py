"""Tests the samples that count how often each address was listed first in recent answers."""

from contextlib import AsyncExitStack
from dataclasses import replace

import pytest
from support.waiting import until
from support.worlds.views import NO_TRAFFIC

from rrdns.service import first_address_counts as leads_module
from rrdns.service.first_address_counts import RecentFirstAddresses


async def test_the_oldest_of_the_last_samples_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leads_module, "_SECONDS", 0.001)
    taken = 0

    def traffic() -> object:
        nonlocal taken
        taken += 1
        return replace(NO_TRAFFIC, leads={("mx1.example.com.", "192.0.2.11"): taken})

    part = RecentFirstAddresses(traffic)  # type: ignore[arg-type]
    assert part.before == {}
    async with AsyncExitStack() as stack:
        await part.start(stack)
        await until(lambda: taken > 20, "samples")
        (count,) = part.before.values()
        assert taken - 5 <= count <= taken


async def test_the_first_minute_counts_for_five_minutes(monkeypatch):
    monkeypatch.setattr(leads_module, "_SECONDS", 0.001)
    key, baselines = ("mx1.example.com.", "192.0.2.11"), []

    def traffic():
        baselines.append(part.before.get(key, 0))
        return replace(NO_TRAFFIC, leads={key: len(baselines)})

    part = RecentFirstAddresses(traffic)
    async with AsyncExitStack() as stack:
        await part.start(stack)
        await until(lambda: len(baselines) >= 7, "samples")
    assert baselines[:7] == [0, 0, 0, 0, 0, 1, 2]
