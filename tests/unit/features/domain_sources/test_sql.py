"""Domains from SQLite; the other databases are real servers in tests/e2e/test_databases.py."""

import os
import sqlite3
import threading
from pathlib import Path
from typing import Any

import pytest

from rrdns.features.domain_sources import sql
from rrdns.features.domain_sources.fetcher import FailureReason, FetchError, Texts, in_thread
from rrdns.features.domain_sources.sql import SqlFetcher, SqlQuery


async def _ask(url: str, query: str) -> Texts | None:
    return await SqlFetcher(SqlQuery(url=url, query=query)).fetch()


async def _fetch(path: Path, query: str) -> Texts | None:
    return await _ask(f"sqlite:///{path}", query)


@pytest.fixture
def database(tmp_path: Path) -> Path:
    """An SQLite database like that of a hosting control panel."""
    path = tmp_path / "the panel.db"
    with sqlite3.connect(path) as connection:
        connection.execute("create table domains (name, profile, active)")
        connection.executemany(
            "insert into domains values (?, ?, ?)",
            [("one.test", None, 1), (b"two.test ", "parked", 1), ("three.test", "default", 0)],
        )
    connection.close()
    return path


async def test_the_first_column_and_the_profile_in_the_second(database: Path) -> None:
    assert await _fetch(database, "select name from domains order by active desc, name") == {
        None: b"one.test\ntwo.test\nthree.test\n"
    }
    assert await _fetch(database, "select name, profile from domains where active") == {
        None: b"one.test\n",
        "parked": b"two.test\n",
    }


async def test_a_profile_may_be_in_a_binary_column(database: Path) -> None:
    found = await _fetch(database, "select 'a.test', cast('parked' as blob)")
    assert found == {"parked": b"a.test\n"}


async def test_a_query_goes_out_as_it_stands(database: Path) -> None:
    query = "select name from domains where name like 'one%' and name <> ':colon'"
    assert await _fetch(database, query) == {None: b"one.test\n"}


async def test_a_name_in_another_encoding_hides_no_other(database: Path) -> None:
    found = await _fetch(database, "select 'a.test' union all select cast(x'62fc' as text)")
    assert found == {None: "a.test\nb\ufffd\n".encode()}


async def test_no_rows_are_an_empty_list(database: Path) -> None:
    assert await _fetch(database, "select name from domains where 0") == {}


async def test_failures_are_reported(database: Path) -> None:
    with pytest.raises(FetchError, match="no such table: customers") as caught:
        await _fetch(database, "select name from customers")
    assert caught.value.reason is FailureReason.REFUSED
    with pytest.raises(FetchError, match="attempt to write a readonly database"):
        await _fetch(database, "delete from domains")
    missing = database.parent / "nowhere.db"
    with pytest.raises(FetchError, match="No such file") as caught:
        await _fetch(missing, "select 1")
    assert caught.value.reason is FailureReason.UNREACHABLE
    assert not missing.exists()


async def test_an_idle_wal_database_is_read_without_its_side_files(
    database: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with sqlite3.connect(database) as connection:
        connection.execute("pragma journal_mode = wal")
    connection.close()
    fetch_from = SqlFetcher._fetch_from
    changes = [False]

    def as_a_reader(fetcher: SqlFetcher, url: Any) -> Texts:
        # Simulate a user who cannot write to the directory, and so cannot create SQLite's WAL
        # files.
        if "immutable" not in url.query:
            raise FetchError(FailureReason.REFUSED, "attempt to write a readonly database")
        if changes[0]:
            os.utime(database, (1, 1))
        return fetch_from(fetcher, url)

    monkeypatch.setattr(SqlFetcher, "_fetch_from", as_a_reader)
    assert await _fetch(database, "select name from domains where not active") == {
        None: b"three.test\n"
    }
    changes[0] = True
    with pytest.raises(FetchError, match="the database changed while it was read"):
        await _fetch(database, "select name from domains")


async def test_profiles_are_read_without_blanks_and_long_lists_refused(
    database: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rows = "('a.test', 'parked\r'), ('b.test', ' '), ('c.test', 'parked')"
    query = f"select * from (values {rows})"
    assert await _fetch(database, query) == {"parked": b"a.test\n\nc.test\n", None: b"b.test\n"}
    monkeypatch.setattr(sql, "MAX_BYTES", 10)
    with pytest.raises(FetchError, match="larger than 10 bytes"):
        await _fetch(database, query)


async def test_a_password_in_the_url_is_never_shown() -> None:
    for url, said in {
        "postgresql://rrdns:t@op/s%e#c@127.0.0.1:1/panel": "127.0.0.1",
        "mysql://rrdns:t@op/s%e#c@127.0.0.1:1/panel": "127.0.0.1",
        "mysql://rrdns:t@op/s%e#c@127.0.0.1:port/panel": "URL is invalid",
    }.items():
        with pytest.raises(FetchError, match=said) as caught:
            await _ask(url, "select 1")
        assert not any(part in str(caught.value) for part in ("t@op", "op/", "s%e", "#c"))


async def test_a_hanging_call_blocks_nothing_else() -> None:
    hanging = threading.Event()
    with pytest.raises(FetchError, match=r"no answer within 0\.1 s"):
        await in_thread(hanging.wait, 0.1)
    hanging.set()
    assert await in_thread(lambda: 7, 60) == 7
    with pytest.raises(ZeroDivisionError):
        await in_thread(lambda: 1 // 0, 60)
