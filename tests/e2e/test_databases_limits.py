"""Databases with limits: old encodings, locked tables, poolers, passwords that need a library."""

from collections.abc import Iterator
from urllib.parse import quote

import pytest
from support.machines.ports import free_port
from support.machines.processes import Background
from support.machines.programs import require_program
from support.servers.databases import PASSWORD, TABLE, USER, Database, Postgres, database

from rrdns.features.domain_sources import sql, sql_notifications
from rrdns.features.domain_sources.fetcher import FailureReason, FetchError, Texts
from rrdns.features.domain_sources.sql import SqlFetcher, SqlQuery

pytestmark = pytest.mark.slow

ONE = {None: b"one.test"}


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def running(request: pytest.FixtureRequest) -> Iterator[Database]:
    with database(request.param) as server:
        server.start()
        server.execute(TABLE)
        yield server


def _fetcher(url: str, query: str = "select 'one.test'") -> SqlFetcher:
    return SqlFetcher(SqlQuery(url=url, query=query, listen="rrdns_domains"))


def _with_password(url: str) -> str:
    return url.replace(USER, f"{USER}:{quote(PASSWORD)}", 1)


async def _fetch(url: str) -> Texts | None:
    texts = await _fetcher(url).fetch()
    return texts and {profile: text.strip() for profile, text in texts.items()}


async def test_a_query_that_takes_too_long_ends_in_the_database_too(
    running: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sql, "_QUERY_SECONDS", 1.0)
    with running._engine.connect() as connection:
        connection.exec_driver_sql(running.locks.format("domains"))
        with pytest.raises(FetchError, match="the query took too long") as caught:
            await _fetcher(_with_password(running.url), "select name from domains").fetch()
        assert caught.value.reason is FailureReason.TIMEOUT
        with running._engine.connect() as other:
            assert not other.exec_driver_sql(running.waiting).scalar()


@pytest.mark.parametrize("running", ["postgresql"], indirect=True)
async def test_a_database_without_an_encoding(running: Database) -> None:
    running.execute("create database old encoding 'SQL_ASCII' template template0")
    assert await _fetch(_with_password(running.url).rpartition("/")[0] + "/old") == ONE


@pytest.mark.parametrize("running", ["postgresql"], indirect=True)
async def test_a_pooler_that_drops_notifications_is_reported(
    running: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sql_notifications, "_HEARD_SECONDS", 0.5)
    port, users = free_port("127.0.0.1"), running.directory / "users"
    users.write_text(f'"{USER}" "{PASSWORD}"\n')
    settings = running.directory / "pgbouncer.ini"
    settings.write_text(
        f"[databases]\n* = host=127.0.0.1 port={running.port}\n[pgbouncer]\n"
        f"listen_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n"
        f"auth_type = scram-sha-256\nauth_file = {users}\npool_mode = transaction\n"
    )
    command = [*running._prefix, require_program("pgbouncer"), str(settings)]
    pooler = Background(command, running.directory / "pgbouncer.log")
    try:
        pooler.wait_for_output("process up")
        url = _with_password(running.url).replace(str(running.port), str(port))
        assert await _fetch(url) == ONE
        with pytest.raises(FetchError, match="no notification arrives: a pooler"):
            await _fetcher(url).listen(lambda *_: None)
        # Our statement timeout must not leak to other clients that get the same pooled session.
        with running._engine.connect() as connection:
            limits = connection.exec_driver_sql("show statement_timeout").scalar()
        assert limits == "0"
    finally:
        pooler.kill()


@pytest.mark.parametrize("running", ["postgresql"], indirect=True)
async def test_a_replica_has_the_list_but_sends_no_change_notifications(running: Database) -> None:
    assert isinstance(running, Postgres)
    with running.replica() as port:
        url = _with_password(running.url).replace(str(running.port), str(port))
        assert await _fetch(url) == ONE
        with pytest.raises(FetchError, match="a replica does not forward notifications"):
            await _fetcher(url).listen(lambda *_: None)


@pytest.mark.parametrize("running", ["mariadb"], indirect=True)
async def test_a_password_of_mariadbs_own_kind(running: Database) -> None:
    client = (require_program("mariadb"), "--no-defaults", "-uroot")
    statements = (
        "install soname 'auth_ed25519'; create user ed@'127.0.0.1' identified via ed25519"
        " using password('a/b@c'); grant select on panel.* to ed@'127.0.0.1'"
    )
    running.run_as_owner(*client, f"--socket={running.directory}/socket", "-e", statements)
    assert await _fetch(running.url.replace(USER, "ed:a/b@c", 1)) == ONE
