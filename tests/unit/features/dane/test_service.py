"""Tests that the time when each TLSA record was first published survives a restart."""

import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.waiting import until
from support.worlds.configurations import load_text

from rrdns.features.dane.service import TlsaAges
from rrdns.features.dane.store import TlsaFile
from rrdns.model.names import from_text
from rrdns.model.settings import Config
from rrdns.service.publisher import Publisher
from rrdns.service.state_directory import StateDirectory

MX1 = from_text("mx1.example.com.")


def configured(path: Path, *keys: str) -> Config:
    records = ", ".join(f'"3 1 1 {key * 32}"' for key in keys)
    return load_text(
        path,
        f"""\
server: {{state_directory: {path}}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones: {{example.com: {{hosts: {{mx1: {{role: primary, tlsa: [{records}]}}}}}}}}
""",
    )


async def started(config: Config, stack: AsyncExitStack) -> TlsaAges:
    publisher = Publisher(config)
    state_directory = StateDirectory(publisher)
    part = TlsaAges(publisher, state_directory, SimpleNamespace(states={}))
    await state_directory.start(stack)
    await part.start(stack)
    return part


@pytest.fixture
async def stack() -> AsyncIterator[AsyncExitStack]:
    async with AsyncExitStack() as stack:
        yield stack


async def test_records_keep_the_time_at_which_a_reload_added_them(
    tmp_path: Path, stack: AsyncExitStack
) -> None:
    part = await started(configured(tmp_path, "11"), stack)
    assert list(part.since.values()) == [0]
    before = time.time()
    part.adopt(configured(tmp_path, "11", "22"))
    old, new = ((MX1, b"\3\1\1" + octet * 32) for octet in (b"\x11", b"\x22"))
    assert part.since[old] == 0
    assert before <= part.since[new] <= time.time()
    part.adopt(configured(tmp_path, "22"))
    assert part.since.keys() == {new}
    await until(lambda: TlsaFile(tmp_path).load() == part.since)
    # After a restart, a known record keeps its publication time, and an added record counts as new.
    again = await started(configured(tmp_path, "22", "33"), stack)
    assert again.since[new] == part.since[new]
    assert min(again.since.values()) >= before
