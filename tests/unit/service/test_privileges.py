"""Tests which directories and files the server needs access to after dropping root."""

from contextlib import AsyncExitStack
from types import SimpleNamespace
from typing import Any

import pytest

from rrdns.service import privileges


@pytest.mark.parametrize(
    ("state", "written"), [("/state", ["/run/rrdns", "/state"]), (None, ["/run/rrdns"])]
)
async def test_the_user_gets_the_directories_that_the_server_writes(
    monkeypatch: pytest.MonkeyPatch, state: str | None, written: list[str]
) -> None:
    became: list[tuple[str, dict[str, object]]] = []
    monkeypatch.setattr(privileges, "become", lambda user, **given: became.append((user, given)))
    created: list[str] = []
    monkeypatch.setattr(privileges, "create_as_root", lambda path, _: created.append(str(path)))
    server = SimpleNamespace(user=None, control="/run/rrdns/control.sock", state_directory=state)
    publisher: Any = SimpleNamespace(config=SimpleNamespace(server=server))
    reloads: Any = SimpleNamespace(files={"rrdns.yaml": None})
    part = privileges.Privileges(publisher, reloads)
    async with AsyncExitStack() as stack:
        await part.start(stack)
        assert became == []
        server.user = "dns"
        await part.start(stack)
    assert created == written
    assert became == [("dns", {"directories": written, "readable": {"rrdns.yaml": None}})]
