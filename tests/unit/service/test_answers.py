"""Tests how the DNS loops get tables, limits and callbacks, and how their health is reported."""

import asyncio
import socket
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.waiting import until
from support.wire.queries import make_query
from support.worlds.tables import CONFIGURATION, configure, first_address

from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import StartError
from rrdns.model.names import Name, from_text
from rrdns.server import extensions, udp
from rrdns.service import answers
from rrdns.service.answers import Answers
from rrdns.service.publisher import Publisher

TEXT = (
    CONFIGURATION.replace("server: {", "server: {executor: python, ")
    + """\
  - {profile: default, names: [shop.test], primaries: [{address: 127.0.0.1}]}
"""
)
SHOP = from_text("shop.test.")
NOTIFY = 0x2400
TC = 0x02


class Stage:
    """Serves DNS on two loopback endpoints; `notified` lists the zones of received NOTIFYs."""

    def __init__(self) -> None:
        config = configure(TEXT)
        listen = (Endpoint("127.0.0.1", 0), Endpoint("127.0.0.2", 0))
        self.publisher = Publisher(
            replace(config, server=replace(config.server, listen=listen)),
            adopt=lambda config: self.answers.adopt(config),
        )
        self.notified: list[tuple[Name, bytes]] = []
        self.answers = Answers(self.publisher, lambda: None)
        self.answers.set_notify_listener(
            lambda zone, client, _: self.notified.append((zone, client))
        )

    async def ask(self, packet: bytes, number: int = 0) -> bytes:
        endpoint = self.answers.binding.bound[number].endpoint
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
            asker.setblocking(False)
            asker.connect((endpoint.address, endpoint.port))
            asker.send(packet)
            return await asyncio.get_running_loop().sock_recv(asker, 4096)


@pytest.fixture
async def stage() -> AsyncIterator[Stage]:
    staged = Stage()
    async with AsyncExitStack() as stack:
        await staged.answers.binding.start(stack)
        await staged.answers.start(stack)
        yield staged


async def test_every_socket_answers_from_the_newest_table(stage: Stage) -> None:
    query = make_query("www.example.com.", "A")
    assert first_address(await stage.ask(query, 1)) == bytes([192, 0, 2, 80])
    config = configure(TEXT.replace("192.0.2.80, 192.0.2.81", "192.0.2.99"))
    await stage.publisher.revise(lambda _: config)

    async def is_new() -> bool:
        addresses = [first_address(await stage.ask(query, number)) for number in (0, 1)]
        return addresses == [bytes([192, 0, 2, 99])] * 2

    await until(is_new, "the change is answered")
    requests = stage.answers.traffic().requests
    assert requests["udp", "ipv4", "A"] >= 3


async def test_a_notify_is_received_on_each_socket(stage: Stage) -> None:
    for number in (0, 1):
        await stage.ask(make_query("shop.test.", "SOA", flags=NOTIFY), number)
    await until(lambda: len(stage.notified) == 2)
    assert {zone for zone, _ in stage.notified} == {SHOP}


async def test_a_reload_does_not_lift_the_limit_of_the_machine(stage: Stage) -> None:
    stage.answers.set_capacity(1)
    await stage.publisher.revise(replace)
    endpoint = stage.answers.binding.bound[0].endpoint
    first, closing = await asyncio.open_connection(endpoint.address, endpoint.port)
    _, other = await asyncio.open_connection(endpoint.address, endpoint.port)
    # At the limit of one TCP connection, the new connection replaces the idle one.
    assert await first.read() == b""
    closing.close()
    other.close()


async def test_changed_zones_forget_no_account_of_a_client(stage, monkeypatch):
    # The clock stands still, so that the client never gets new credit.
    monkeypatch.setattr(udp, "time", SimpleNamespace(monotonic=lambda: 1000.0, time=time.time))
    limits = "limits: {exempt: [], responses_per_second: 1, slip: 1}\n"
    query = make_query("www.example.com.", "A")

    await stage.publisher.revise(lambda _: configure(limits + TEXT))
    are_truncated = []
    for _ in range(5):
        await stage.publisher.revise(replace)
        are_truncated.append(bool((await stage.ask(query))[2] & TC))
    assert are_truncated == [False, True, True, True, True]
    await until(lambda: sum(stage.answers.traffic().rate_limited.values()) == 4, "the count")


async def test_a_secondary_may_have_many_connections(stage: Stage) -> None:
    endpoint = stage.answers.binding.bound[0].endpoint
    limits = "limits: {exempt: [], tcp_connections_per_client: 1}\n"
    secondaries = "transfers: {secondaries: [{%s}]}\n"

    async def is_admitted() -> bool:
        _, first = await asyncio.open_connection(endpoint.address, endpoint.port)
        reader, second = await asyncio.open_connection(endpoint.address, endpoint.port)
        query = make_query("www.example.com.", "A")
        second.write(len(query).to_bytes(2, "big") + query)
        try:
            return bool(await reader.read(2))
        except ConnectionResetError:
            return False
        finally:
            first.close()
            second.close()

    for who, expected in (("network: 127.0.0.0/8", False), ("address: 127.0.0.1", True)):
        config = configure(TEXT + limits + secondaries % who)
        await stage.publisher.revise(lambda _, config=config: config)  # type: ignore[misc]
        assert await is_admitted() is expected


def test_a_missing_executor_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(extensions, "_EXTENSIONS", ("rrdns.executor.missing",))
    text = CONFIGURATION.replace("server: {", "server: {executor: native, ")
    with pytest.raises(StartError, match="the C extension is not available"):
        Answers(Publisher(configure(text)), lambda: None)


async def test_one_watchdog_check_without_progress_is_tolerated(stage, monkeypatch):
    """After the process was suspended, the watchdog may run before the DNS loops do."""
    monkeypatch.setattr(answers, "_CHECK_SECONDS", 0)
    looks, healthy = iter([0, 0, 0, 1, 1, 1, 1, 1]), []

    def progress():
        healthy.append(stage.answers.healthy)
        for count in looks:
            return [count]
        raise asyncio.CancelledError

    monkeypatch.setattr(stage.answers, "_progress", progress)
    with pytest.raises(asyncio.CancelledError):
        await stage.answers._check_loops()
    assert healthy == [True] * 8 + [False]
