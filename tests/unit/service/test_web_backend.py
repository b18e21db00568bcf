"""Tests how HTTP handlers in another thread get the server's state from the main event loop."""

import asyncio
import threading
from types import SimpleNamespace
from typing import Any

import pytest
from support.worlds.views import internal

from rrdns.service import web_backend as pagebackend
from rrdns.service.web_backend import PageBackend


class _Backend(SimpleNamespace):
    """A fake backend that returns the ID of the thread in which it is called."""

    ready = True

    def view(self) -> int:
        return threading.get_ident()

    def troubles(self) -> tuple:
        raise ValueError("a fault")


async def test_the_main_event_loop_answers() -> None:
    backend: Any = _Backend(domains="domains", features="features")
    pages: Any = PageBackend(backend, asyncio.get_running_loop())
    here = threading.get_ident()
    assert await asyncio.to_thread(pages.view) == here
    with pytest.raises(ValueError, match="a fault"):
        await asyncio.to_thread(pages.troubles)
    assert (pages.ready, pages.domains, pages.features) == (True, "domains", "features")


async def test_an_http_request_does_not_wait_for_a_stuck_loop(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(pagebackend, "_SECONDS", 0.01)
    monkeypatch.setattr(pagebackend, "_HEALTH_SECONDS", 0.01)
    backend: Any = _Backend()
    pages = PageBackend(backend, asyncio.get_running_loop())
    # This call blocks the main event loop, so the loop cannot respond and the call times out.
    with pytest.raises(TimeoutError):
        pages.view()
    assert pages.troubles() == internal("the main event loop hangs")
