"""Tests that file descriptors are budgeted at startup and after a reload."""

from contextlib import AsyncExitStack
from dataclasses import replace

from support.worlds.views import cluster

from rrdns.process.descriptors import Capacity
from rrdns.service.descriptors import Descriptors
from rrdns.service.publisher import Publisher


async def test_each_configuration_gets_its_share() -> None:
    shares: list[Capacity] = []
    publisher = Publisher(cluster().config)
    shortage = Descriptors(publisher, shares.append, lambda _: None)
    async with AsyncExitStack() as stack:
        await shortage.start(stack)
        shortage.adopt(replace(publisher.config, probe_concurrency=7))
        # A change of the domains alone does not recompute the descriptor budget.
        shortage.adopt(replace(publisher.config, probe_concurrency=7, domains={}))
    assert shares == [(1000, 500), (1000, 7)]
