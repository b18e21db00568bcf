"""Tests that a polled domain list is applied, and that a failure keeps the last good list."""

from collections.abc import Sequence

import pytest
from support.waiting import until

from rrdns.features.domain_sources import polling as listsource
from rrdns.features.domain_sources.config import ApiDomains
from rrdns.features.domain_sources.fetcher import FailureReason, Fetcher, FetchError, Texts
from rrdns.features.domain_sources.polling import ListSource
from rrdns.model.sources import Source

SOURCE = Source("list", "default", ApiDomains())


class _Fetcher(Fetcher):
    """Returns the prepared lists in order; an exception among them is raised instead."""

    refresh_seconds = 3600.0

    def __init__(self, *lists: bytes | FetchError) -> None:
        self.lists = list(lists)

    async def fetch(self) -> Texts | None:
        found = self.lists.pop(0)
        if isinstance(found, FetchError):
            raise found
        return {None: found}


async def _take(_source: Source, texts: Texts) -> str:
    """Hold every list back, with its text as the reason, so that the state shows what was taken."""
    return texts[None].decode()


async def _take_some(_source: Source, _texts: Texts) -> bool:
    return False


async def test_a_failure_is_reported_until_the_list_is_there_again(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO")
    away = FetchError(FailureReason.TIMEOUT, "no answer within 5 s")
    fetcher = _Fetcher(b"a\nb\n", away, b"a\n")
    monkeypatch.setattr(listsource, "fetcher_for", lambda _source: fetcher)
    monkeypatch.setattr(listsource, "_PAUSE_SECONDS", 0.0)
    found = ListSource(SOURCE, 0.0, _take, _take_some)
    try:
        await until(lambda: found.state.held_back == "a\nb\n", "the first list")
        found.refresh()
        await until(lambda: found.state.trouble is not None, "a failure")
        assert (found.state.held_back, found.state.trouble) == ("a\nb\n", "no answer within 5 s")
        assert found.state.failures["timeout"] == 1
        found.refresh()
        await until(lambda: found.state.held_back == "a\n", "the next list")
        await until(lambda: found.state.trouble is None, "the end of the trouble")
    finally:
        found.close()
    assert "event=source_failed source=list reason=timeout" in caplog.text
    assert "event=source_works_again source=list" in caplog.text


async def test_the_same_list_is_taken_once_for_each_configuration(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    taken: list[bytes] = []
    fetcher = _Fetcher(b"a\n", b"a\n", b"b\n", b"b\n")

    async def take(_source: Source, texts: Texts) -> None:
        taken.append(texts[None])

    made: list[Source] = []

    def fetcher_for(source: Source) -> _Fetcher:
        made.append(source)
        return fetcher

    monkeypatch.setattr(listsource, "fetcher_for", fetcher_for)
    monkeypatch.setattr(listsource, "_PAUSE_SECONDS", 0.0)
    found = ListSource(SOURCE, 0.0, take, _take_some)
    try:
        await until(lambda: len(fetcher.lists) == 3 and taken, "the first list")
        found.refresh()
        await until(lambda: len(fetcher.lists) == 2, "the same list")
        found.refresh()
        await until(lambda: len(taken) == 2, "the next list")
        before = len(made)
        found.recheck()
        found.refresh()
        await until(lambda: len(taken) == 3, "the same list for another configuration")
    finally:
        found.close()
    # A new fetcher was created, so that the list could not be reported as unchanged.
    assert len(made) == before + 1
    assert taken == [b"a\n", b"b\n", b"b\n"]


async def test_names_that_changed_are_fetched_alone_where_that_can_be(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    asked: list[Sequence[str]] = []

    class SomeFetcher(_Fetcher):
        async def fetch_some(self, names: Sequence[str]) -> Texts | None:
            asked.append(names)
            if "fault" in names:
                raise ValueError(names)
            return None if "gone" in names else {None: ",".join(names).encode()}

    taken: list[bytes] = []

    async def take_some(_source: Source, texts: Texts) -> bool:
        taken.append(texts[None])
        return texts[None] != b"odd"

    fetcher = SomeFetcher(*[b"a\n"] * 5)
    monkeypatch.setattr(listsource, "fetcher_for", lambda _source: fetcher)
    monkeypatch.setattr(listsource, "_PAUSE_SECONDS", 0.0)
    monkeypatch.setattr(listsource, "_MAX_NAMES", 3)
    found = ListSource(SOURCE, 0.0, _take, take_some)
    try:
        await until(lambda: found.state.held_back, "the first list")
        found.refresh("a")
        found.refresh("a", "b")
        await until(lambda: taken == [b"a,b"], "both names")
        assert len(fetcher.lists) == 4
        for name in ("gone", "odd", "fault"):
            left = len(fetcher.lists)
            found.refresh(name)
            await until(lambda: len(fetcher.lists) < left, "the whole list")  # noqa: B023
        found.refresh("a", "b", "c", "d")
        await until(lambda: not fetcher.lists, "the whole list instead of many names")
    finally:
        found.close()
    assert asked == [("a", "b"), ("gone",), ("odd",), ("fault",)]
    assert "event=source_failed" in caplog.text
