"""Tests that startup waits for new domain lists to be fetched, but only briefly."""

import asyncio
from contextlib import AsyncExitStack
from types import SimpleNamespace
from typing import Any

import pytest

from rrdns.service.lists import fetched_lists
from rrdns.service.lists.fetched_lists import FirstLists


def _source() -> Any:
    return SimpleNamespace(heard=asyncio.Event(), tried=asyncio.Event())


def _config(*unloaded: str) -> Any:
    return SimpleNamespace(unloaded=frozenset(unloaded))


async def _start(first: FirstLists) -> None:
    async with AsyncExitStack() as stack:
        await first.start(stack)


async def test_a_start_waits_until_lists_are_applied() -> None:
    old, new = _source(), _source()
    first = FirstLists({"old": old, "new": new}, SimpleNamespace(config=_config("new")))
    starting = asyncio.create_task(_start(first))
    await first.may_take.wait()
    new.heard.set()
    await asyncio.sleep(0)
    assert not starting.done()
    assert not first.were_complete
    first.adopt(_config())
    new.tried.set()
    await starting
    assert first.were_complete


async def test_a_source_that_hangs_does_not_prevent_the_start(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(fetched_lists, "_FIRST_SECONDS", 0.01)
    monkeypatch.setattr(fetched_lists, "_MIN_SECONDS", 0.01)
    first = FirstLists({"hangs": _source()}, SimpleNamespace(config=_config("hangs")))
    await _start(first)
    assert not first.were_complete
    first.adopt(_config())
    assert first.were_complete
    # A source that a later reload adds does not make the server unready again.
    first.adopt(_config("later"))
    assert first.were_complete


async def test_without_lists_nothing_is_waited_for() -> None:
    first = FirstLists({}, SimpleNamespace(config=_config()))
    await _start(first)
    assert first.were_complete
