"""Tests the code shared by all fetchers: choosing one, reading secrets, and timeouts."""

import sys
import threading
from pathlib import Path

import pytest

from rrdns.features.domain_sources.command import Command, CommandFetcher
from rrdns.features.domain_sources.config import ApiDomains
from rrdns.features.domain_sources.fetcher import (
    FailureReason,
    FetchError,
    fetcher_for,
    in_thread,
    read_secret,
)
from rrdns.features.domain_sources.sql import SqlFetcher, SqlQuery
from rrdns.features.domain_sources.url import WebFetcher, WebPage
from rrdns.model.sources import Source

ORIGINS = {
    SqlFetcher: SqlQuery(url="postgresql://u:secret@db/x", query="select 1"),
    WebFetcher: WebPage(url="https://a.test/?token=secret"),
    CommandFetcher: Command(run=("list", "--password=secret")),
}


def test_each_origin_has_its_fetcher_and_changes_need_none() -> None:
    for kind, origin in ORIGINS.items():
        assert type(fetcher_for(Source("a", "default", origin))) is kind
    assert fetcher_for(Source("api", "default", ApiDomains())) is None


def test_text_that_may_hold_a_secret_is_not_shown() -> None:
    assert not [each for each in ORIGINS.values() if "secret" in f"{each}{each!r}"]


def test_a_missing_library_is_named_with_its_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "sqlalchemy", None)
    with pytest.raises(
        FetchError, match=r"sqlalchemy is not installed: .*EXTRAS=sql.*pip install '\.\[sql\]'"
    ):
        fetcher_for(Source("a", "default", ORIGINS[SqlFetcher]))


def test_a_secret_is_read_or_its_file_is_named(tmp_path: Path) -> None:
    file = tmp_path / "secret"
    file.write_text("word\n")
    assert read_secret(str(file)) == "word\n"
    file.write_bytes(b"\xff")
    with pytest.raises(FetchError, match=f"cannot read {file}: it is not UTF-8 text") as caught:
        read_secret(str(file))
    assert caught.value.reason is FailureReason.LOCAL
    with pytest.raises(FetchError, match="No such file"):
        read_secret(str(tmp_path / "none"))


async def test_work_that_hangs_is_left_behind() -> None:
    assert await in_thread(lambda: 3, 60) == 3
    end = threading.Event()
    with pytest.raises(FetchError, match=r"no answer within 0\.01 s") as caught:
        await in_thread(end.wait, 0.01)
    end.set()
    assert caught.value.reason is FailureReason.TIMEOUT
