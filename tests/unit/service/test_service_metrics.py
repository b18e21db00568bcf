"""Tests that no scrape during a start reports domains or nodes as lost."""

from contextlib import AsyncExitStack

import pytest
from support.servers.forking import forked_checker
from support.smtp.fake_servers import silent
from support.stages.web import tcp_client
from support.waiting import until
from support.wire.metrics_page import samples_of

from rrdns.service.component import Component
from rrdns.service.service import Service


async def scrape(service: Service, name: str) -> list[float] | None:
    """Return the values of a metric, or None if the server says that it is starting."""
    async with tcp_client(service) as session, session.get("/metrics") as response:
        if response.status == 503:
            return None
        return [each.value for each in samples_of(name, await response.text())]


async def test_a_restart_never_reports_fewer_domains(stage, fill) -> None:
    async with stage.running() as service:
        await service.domains.add(["api.test"], None)
        await until(lambda: service.ready, "the fetched list")
        usual = await scrape(service, "rrdns_domains")
    (stage.path.parent / "fetched.txt").unlink()
    service, seen = Service(stage.loaded(), None, forked_checker), []

    class Scraper(Component):
        async def start(self, stack: AsyncExitStack) -> None:
            seen.append(await scrape(service, "rrdns_domains"))

    service._order = tuple(*(step, Scraper()) for step in service._order)
    async with AsyncExitStack() as stack:
        await service.start(stack)
        assert await scrape(service, "rrdns_domains") == usual
    assert seen[0] is None
    assert all(each in (None, usual) for each in seen)


async def test_a_list_that_never_loads_does_not_withhold_the_metrics(stage) -> None:
    stage.write("127.0.4.1", check="none")
    with stage.path.open("a") as file:
        file.write("  - command: {run: ['false']}\n")
    async with stage.running() as service:
        assert not service.ready
        assert 1 in await scrape(service, "rrdns_source_failing")


@pytest.mark.parametrize("has_state", [True, False])
async def test_a_slow_node_counts_as_healthy_after_a_start_with_a_fetched_list(
    stage, monkeypatch, has_state: bool
) -> None:
    monkeypatch.setattr("rrdns.service.checks._FIRST_ROUND_SECONDS", 0.01)
    await stage.peers.add("127.0.4.1", silent)
    stage.write("127.0.4.1", timeout="10m")
    with stage.path.open("a") as file:
        file.write("  - command: {run: [echo, shop.test]}\n")
    directory = str(stage.path.parent) if has_state else None
    async with stage.running(state_directory=directory) as service:
        assert await scrape(service, "rrdns_node_healthy") == [1]
