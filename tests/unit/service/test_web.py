"""Tests that a listener that cannot be opened is logged once and retried."""

import asyncio
import socket
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from support.waiting import until
from support.worlds.configurations import OF_FILES, load_text

from rrdns.model.errors import StartError
from rrdns.service import web as pages
from rrdns.service.web import Listener, _names_of
from rrdns.web.sockets import bind_unix


async def test_a_busy_port_is_taken_when_it_is_free(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(pages, "_RETRY_SECONDS", 0.01)
    tries, served, closed = 0, [], []
    sock, client = socket.socketpair()
    client.send(b"x")

    def bind() -> Any:
        nonlocal tries
        tries += 1
        if tries < 4:
            raise StartError("the port is taken")
        return sock

    class Connections:
        async def close(self) -> None:
            closed.append(self)

    async def serve(found: Any) -> Any:
        served.append(found)
        return Connections()

    listening = Listener("http", bind, serve)
    async with AsyncExitStack() as stack:
        listening.start(stack)
        assert listening.socket is None
        await until(lambda: served == [sock], "it listens")
    sock.close()
    client.close()
    assert len(closed) == 1
    assert caplog.text.count("event=not_listening") == 1


async def test_the_application_is_loaded_for_the_first_client_or_after_a_while(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    served = []

    async def serve(found: Any) -> Any:
        served.append(found)
        raise RuntimeError("no memory")

    for seconds in (60.0, 0.01):
        monkeypatch.setattr(pages, "_LOADED_SECONDS", seconds)
        listening = Listener("control", lambda: bind_unix(tmp_path / "sock"), serve)
        async with AsyncExitStack() as stack:
            listening.start(stack)
            await asyncio.sleep(0)
            assert not served
            if seconds > 1:
                with socket.socket(socket.AF_UNIX) as client:
                    client.connect(str(tmp_path / "sock"))
            await until(lambda: served, "it is served")
            served.clear()
        assert not (tmp_path / "sock").exists()


def test_its_names_come_from_its_own_zones_and_not_from_customers(tmp_path: Path) -> None:
    (tmp_path / "customer.test.zone").write_text(
        "@ SOA ns.rebound.test. a 1 1 1 1 1\n@ NS ns.rebound.test.\n"
    )
    found = _names_of(load_text(tmp_path, f"server: {{http_hosts: [monitor]}}\n{OF_FILES}"))
    assert set(found) == {"monitor", "ns1.example.com.", "ns2.example.com."}
