"""Tests that a failing domain source is always retried, with growing delays."""

import asyncio
import gc
import gzip
import math
import time
import tracemalloc
from collections.abc import Callable

import pytest
from support.stages.clocks import fast_forward
from support.waiting import until
from support.wire.accepting import accepting

from rrdns.features.domain_sources import http_response
from rrdns.features.domain_sources import polling as listsource
from rrdns.features.domain_sources.config import ApiDomains
from rrdns.features.domain_sources.fetcher import (
    FailureReason,
    Fetcher,
    FetchError,
    OnChange,
    Texts,
)
from rrdns.features.domain_sources.polling import ListSource, pause_after
from rrdns.features.domain_sources.url import WebPage
from rrdns.model.sources import Source

SOURCE = Source("list", "default", ApiDomains())


class _Fetcher(Fetcher):
    """Raises the prepared errors in order, then returns a list; `listen` fails the same way."""

    refresh_seconds = 3600.0

    def __init__(self, *errors: Exception, deaf: Exception | None = None) -> None:
        self.errors = list(errors)
        self.deaf = deaf
        self.fetched = 0

    async def fetch(self) -> Texts | None:
        self.fetched += 1
        if self.errors:
            raise self.errors.pop(0)
        return {None: b"a.test\n"}

    async def listen(self, on_change: OnChange) -> None:
        if self.deaf is not None:
            deaf, self.deaf = self.deaf, None
            raise deaf
        on_change()
        await asyncio.Event().wait()


async def _take(_source: Source, _texts: Texts) -> str:
    """Hold every list back, so that the state shows that one has arrived."""
    return "held back"


async def _take_some(_source: Source, _texts: Texts) -> bool:
    return False


@pytest.fixture
def follow(monkeypatch: pytest.MonkeyPatch) -> Callable[[Fetcher], ListSource]:
    monkeypatch.setattr(listsource, "_PAUSE_SECONDS", 0.0)

    def make(fetcher: Fetcher) -> ListSource:
        monkeypatch.setattr(listsource, "fetcher_for", lambda _source: fetcher)
        return ListSource(SOURCE, 0.0, _take, _take_some)

    return make


async def test_any_error_is_reported_and_followed_by_another_try(
    monkeypatch: pytest.MonkeyPatch,
    follow: Callable[[Fetcher], ListSource],
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(listsource, "_RETRY_SECONDS", 0.001)
    fetcher = _Fetcher(
        TypeError("odd"), UnicodeError("odd"), FetchError(FailureReason.REFUSED, "no")
    )
    source = follow(fetcher)
    try:
        await until(lambda: source.state.held_back, "the list")
        assert source.state.failures["local"] == 2
        assert source.state.failures["refused"] == 1
    finally:
        source.close()
    assert "event=source_works_again" in caplog.text or fetcher.fetched == 4


async def test_a_missing_library_is_no_end(
    monkeypatch: pytest.MonkeyPatch, follow: Callable[[Fetcher], ListSource]
) -> None:
    monkeypatch.setattr(listsource, "_RETRY_SECONDS", 0.001)
    monkeypatch.setattr(listsource, "_DEAF_SECONDS", 0.001)
    source = follow(_Fetcher())
    lacking = [FetchError(FailureReason.LOCAL, "not installed")]

    def fetcher_for(_: Source) -> Fetcher:
        if lacking:
            raise lacking.pop()
        return _Fetcher()

    monkeypatch.setattr(listsource, "fetcher_for", fetcher_for)
    try:
        await until(lambda: source.state.held_back, "the list")
        assert source.tried.is_set()
    finally:
        source.close()


@pytest.mark.parametrize(
    ("usual", "pauses"),
    [
        (3600.0, [10, 20, 40, 80, 160, 240, 240]),
        (60.0, [10, 20, 40, 60, 60]),
        (1.0, [1, 2, 4, 8, 16, 32, 60]),
    ],
)
def test_pauses_grow(usual: float, pauses: list[float]) -> None:
    assert [pause_after(failed, usual) for failed in range(1, len(pauses) + 1)] == pauses
    assert pause_after(10_000, usual) == pauses[-1]


async def test_a_source_is_left_alone_as_long_as_it_wants(
    follow: Callable[[Fetcher], ListSource],
) -> None:
    fetcher = _Fetcher(FetchError(FailureReason.REFUSED, "429", 0.5))
    began = time.monotonic()
    source = follow(fetcher)
    try:
        await source.tried.wait()
        source.refresh()
        await until(lambda: source.state.held_back, "the list")
        assert time.monotonic() - began >= 0.5
    finally:
        source.close()


async def test_a_source_without_change_notifications_is_polled_more_often(
    monkeypatch: pytest.MonkeyPatch,
    follow: Callable[[Fetcher], ListSource],
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level("INFO")
    monkeypatch.setattr(listsource, "_DEAF_SECONDS", 0.001)
    monkeypatch.setattr(listsource, "_LISTEN_AGAIN_SECONDS", 500)
    fetcher = _Fetcher(deaf=FetchError(FailureReason.REFUSED, "a pooler"))
    source = follow(fetcher)
    try:
        await until(lambda: source.state.trouble is not None, "the trouble")
        assert source.state.trouble == "change notifications do not work: a pooler"
        assert source.state.failures["listen"] == 1
        await until(lambda: fetcher.fetched > 2, "more fetches")
        await fast_forward(500)
        await until(lambda: source.state.trouble is None, "the end of it")
    finally:
        source.close()
    assert caplog.text.count("event=listen_failed") == 1
    assert "event=listen_works_again" in caplog.text


async def test_a_reload_tries_one_that_failed_at_once(
    follow: Callable[[Fetcher], ListSource],
) -> None:
    fetcher = _Fetcher(FetchError(FailureReason.REFUSED, "a wrong password"))
    following = follow(fetcher)
    try:
        await following.tried.wait()
        assert following.state.trouble == "a wrong password"
        assert await following.refetch(math.inf)
        assert following.state.trouble is None
    finally:
        following.close()


@pytest.mark.parametrize(("fault", "error"), [("gzip", "larger than"), ("cut", "truncated")])
async def test_a_failed_fetch_frees_its_response(monkeypatch, fault: str, error: str) -> None:
    monkeypatch.setattr(http_response, "MAX_BYTES", 8_000_000)
    body = gzip.compress(bytes(9_000_000)) if fault == "gzip" else bytes(7_000_000)
    length = len(body) + (fault == "cut")
    response = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (length, body)

    async def reply(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(response)
        await writer.drain()

    def is_freed() -> bool:
        return all(each.size < 4_000_000 for each in tracemalloc.take_snapshot().traces)

    async with await asyncio.start_server(accepting(reply), "127.0.0.1", 0) as server:
        page = WebPage(url=f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/")
        # Import the HTTP library before the tracing begins.
        with pytest.raises(FetchError, match=error):
            await page.fetcher().fetch()
        # A server may run for hours without a full collection.
        gc.disable()
        tracemalloc.start()
        source = ListSource(Source("list", "default", page), 0.0, _take, _take_some)
        try:
            await until(source.tried.is_set, "the failure")
            source.close()
            assert error in source.state.trouble
            await until(is_freed, "the release of the response")
        finally:
            tracemalloc.stop()
            gc.enable()
