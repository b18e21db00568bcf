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
