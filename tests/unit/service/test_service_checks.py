"""Tests what /healthz reports about health checks, and about a change that fails to publish."""

import asyncio
import os
import signal
from typing import Any

import pytest
from support.stages.service import GREETS, REFUSES, Stage
from support.waiting import until

from rrdns.model.endpoints import Endpoint
from rrdns.service import publisher
from rrdns.table import compiler


async def healthz(stage: Stage) -> tuple[int, str]:
    """Request /healthz over HTTP; return the status code and the body."""
    port = int(stage.line.partition("http=127.0.0.1:")[2].split()[0])
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"GET /healthz HTTP/1.0\r\n\r\n")
    head, _, body = (await reader.read()).decode().partition("\r\n\r\n")
    writer.close()
    await writer.wait_closed()
    return int(head.split()[1]), body


async def test_broken_checks_are_unhealthy_and_dead_nodes_are_not(stage: Stage) -> None:
    for address in ("127.0.4.1", "127.0.4.2"):
        await stage.peers.add(address)
    stage.write("127.0.4.1", "127.0.4.2")
    async with stage.running(http=Endpoint("127.0.0.1", 0), executor="python") as service:
        stage.peers.handlers["127.0.4.2"] = REFUSES

        async def answers_without_the_dead() -> bool:
            return await stage.addresses() == {"127.0.4.1"}

        await until(answers_without_the_dead, "the dead node leaves")
        assert await healthz(stage) == (200, "ok\n")
        os.kill(service.checking.checks._process.pid, signal.SIGKILL)

        async def is_unhealthy() -> bool:
            return (await healthz(stage))[0] == 503

        await until(is_unhealthy, "the loss is told")
        assert await stage.addresses() == {"127.0.4.1"}

        async def is_healthy() -> bool:
            return await healthz(stage) == (200, "ok\n")

        await until(is_healthy, "another one checks")
        stage.peers.handlers["127.0.4.2"] = GREETS

        async def both_are_there() -> bool:
            return await stage.addresses() == {"127.0.4.1", "127.0.4.2"}

        await until(both_are_there, "the node is back")


async def test_a_change_that_cannot_be_published_is_tried_again(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(publisher, "_RETRY_SECONDS", 0.05)
    tries, is_broken = 0, True
    really = compiler.compile_table

    for address in ("127.0.4.1", "127.0.4.2"):
        await stage.peers.add(address)
    stage.write("127.0.4.1", "127.0.4.2")

    def compile_table(*words: Any) -> Any:
        nonlocal tries
        tries += 1
        if is_broken:
            raise RuntimeError("a bug")
        return really(*words)

    async with stage.running(http=Endpoint("127.0.0.1", 0), executor="python") as service:
        monkeypatch.setattr(publisher, "compile_table", compile_table)
        stage.peers.handlers["127.0.4.2"] = REFUSES
        await until(lambda: tries > 2, "a publish fails")
        # While publishing fails, queries are answered from the previous table and health checks
        # continue.
        assert await stage.addresses() == {"127.0.4.1", "127.0.4.2"}
        message = "a change could not be published: see the log\n"
        assert await healthz(stage) == (503, message)
        is_broken = False
        await until(lambda: not service.view().troubles, "it is published")
        assert await stage.addresses() == {"127.0.4.1"}
    assert "event=publish_failed" in caplog.text
    assert "event=probe_error" not in caplog.text
