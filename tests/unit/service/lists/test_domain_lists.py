"""Tests domain lists in a running server: fetches, API changes, held-back lists and reloads."""

import sqlite3
import time
from collections.abc import Sequence
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.stages.service import Stage
from support.waiting import until
from support.worlds.tables import rcode

from rrdns.features.domain_sources.fetcher import FailureReason, FetchError, OnChange, Texts
from rrdns.features.domain_sources.sql import SqlFetcher
from rrdns.features.domain_sources.url import WebFetcher
from rrdns.model.errors import ConflictingChangeError, NoListError, NotSavedError
from rrdns.model.names import from_text
from rrdns.service.lists.skipped_names import skipped_by_api
from rrdns.service.service import Service
from rrdns.store.lists import ListFiles

PANEL = "sqlite:///panel.db"


def _write(stage: Stage, *items: str, more: str = "") -> None:
    """Write a configuration with these additional items under `domains`."""
    stage.write("127.0.4.1", check="none")
    listed = "".join(f"  - {item}\n" for item in items)
    stage.path.write_text(f"{stage.path.read_text()}{listed}{more}")


def _fill(directory: Path, names: Sequence[str]) -> None:
    """Replace the domains in the fake hosting panel's database with these names."""
    connection = sqlite3.connect(directory / "panel.db")
    with connection:
        connection.execute("create table if not exists domains (name)")
        connection.execute("delete from domains")
        connection.executemany("insert into domains values (?)", [(name,) for name in names])
    connection.close()


def _has(service: Service, name: str) -> bool:
    return from_text(f"{name}.") in service.publisher.config.domains


@pytest.fixture
def reports(monkeypatch: pytest.MonkeyPatch) -> list[OnChange]:
    """Collect the SQL source's change callbacks, so that a test can simulate notifications."""
    found: list[OnChange] = []

    async def listen(_fetcher: SqlFetcher, on_change: OnChange) -> None:
        found.append(on_change)

    monkeypatch.setattr(SqlFetcher, "listen", listen)
    return found


@pytest.fixture
def sql() -> str:
    """The `domains` item that reads the fake hosting panel's database."""
    return f'{{sql: {{url: "{PANEL}", query: select name from domains, refresh: 1s}}}}'


async def test_a_list_is_there_with_the_first_answer_and_follows_the_database(
    stage: Stage, sql: str
) -> None:
    _fill(stage.path.parent, ["one.test", "two.test", "example.com"])
    _write(stage, sql)
    async with stage.running() as service:
        assert rcode(await stage.ask("one.test.", "MX")) == 0
        _fill(stage.path.parent, ["two.test", "three.test"])
        await until(lambda: _has(service, "three.test"), "the new row")
        assert not _has(service, "one.test")
        _fill(stage.path.parent, [])
        await until(lambda: service.view().sources[PANEL].held_back, "the empty list")
        assert _has(service, "three.test")
        with pytest.raises(
            NoListError, match=r"the sources are configuration, sqlite:///panel\.db"
        ):
            await service.domains.accept("panel")
        await service.domains.accept(PANEL)
        assert not _has(service, "three.test")
        assert service.view().sources[PANEL].held_back is None


async def test_two_lists_of_a_database_swap_places_and_lose_no_domain(stage: Stage) -> None:
    _fill(stage.path.parent, [f"{kind}{number}.test" for kind in "ab" for number in range(30)])
    query = "select name from domains where name like"
    first, second = (
        f"""{{sql: {{url: "{PANEL}", refresh: 1s, query: "{query} '{kind}%'"}}}}""" for kind in "ab"
    )

    def told(service: Service) -> list[str | None]:
        states = service.view().sources
        return [states[name].held_back or states[name].trouble for name in (PANEL, f"{PANEL}#2")]

    _write(stage, second)
    async with stage.running(state_directory=str(stage.path.parent)) as service:
        _write(stage, first, second)
        await service.reload()
        assert _has(service, "a1.test")
        assert _has(service, "b1.test")
        assert told(service) == [None, None]
    # After a restart, both saved lists are used, although the sources have swapped places and the
    # database is missing.
    (stage.path.parent / "panel.db").rename(stage.path.parent / "away.db")
    _write(stage, second, first)
    async with stage.running(state_directory=str(stage.path.parent)) as service:
        assert _has(service, "a1.test")
        assert _has(service, "b1.test")
        (stage.path.parent / "away.db").rename(stage.path.parent / "panel.db")
        await until(lambda: told(service) == [None, None], "both lists, none of them held back")
        _write(stage, first)
        await service.reload(accept=True)
        assert _has(service, "a1.test")
        assert not _has(service, "b1.test")


async def test_new_names_are_fetched_without_the_whole_list(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, reports: list[OnChange]
) -> None:
    async def fetch_some(_fetcher: SqlFetcher, names: Sequence[str]) -> Texts:
        return {None: "\n".join(names).encode()}

    monkeypatch.setattr(SqlFetcher, "fetch_some", fetch_some)
    _fill(stage.path.parent, ["one.test", "two.test"])
    _write(stage, f'{{sql: {{url: "{PANEL}", query: select name from domains, refresh: 1h}}}}')
    async with stage.running() as service:
        await until(lambda: reports, "the source")
        reports[0]("new.test", "one.test")
        await until(lambda: _has(service, "new.test"), "the new domain")
        assert _has(service, "two.test")
        # A notification with an invalid name causes a full fetch, which removes new.test because
        # the database lacks it.
        reports[0]("other.test", "no domain")
        await until(lambda: not _has(service, "new.test"), "the whole list")
        assert not _has(service, "other.test")


async def test_a_move_from_a_file_to_a_database_loses_no_domain(stage: Stage, sql: str) -> None:
    names = [f"customer{number}.test" for number in range(50)]
    directory = stage.path.parent
    (directory / "domains.txt").write_text("\n".join(names))
    _write(stage, "{file: domains.txt}")
    async with stage.running() as service:
        # The database does not exist yet, so the reload would lose all domains of the file.
        _write(stage, sql)
        done = await service.reload()
        assert done.refused
        assert "domains: 50 of 51 domains are gone" in done.errors[0]
        _fill(directory, names)
        assert not (await service.reload()).errors
        assert all(_has(service, name) for name in names)


async def test_changes_without_a_place_for_them(stage: Stage) -> None:
    _write(stage)
    async with stage.running() as service:
        with pytest.raises(NoListError, match="adding domains by API or CLI is not enabled"):
            await service.domains.add(["one.test"], None)
        parked = "  parked: {nameservers: [ns1.example.com.], mx: none}\n"
        _write(stage, "{api: true}")
        text = stage.path.read_text()
        stage.path.write_text(text.replace("domains:\n", f"{parked}domains:\n"))
        assert not (await service.reload()).refused
        with pytest.raises(ConflictingChangeError, match="there is no profile other"):
            await service.domains.add(["one.test"], "other")
        done = await service.domains.add(["one.test"], "parked")
        assert "will not survive a restart" in done.warnings[0]
        assert _has(service, "one.test")
        # A request without a profile uses the profile of the `api` item in the configuration.
        await service.domains.add(["two.test"], None)
        domains = service.publisher.config.domains
        found = [domains[from_text(name)].name for name in ("one.test", "two.test")]
        assert found == ["parked", "default"]


async def test_a_change_that_the_disk_refuses_changes_nothing(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object) -> None:
        raise OSError(28, "No space left on device")

    _write(stage, "{api: true}")
    async with stage.running(state_directory=str(stage.path.parent)) as service:
        with monkeypatch.context() as patch:
            patch.setattr(ListFiles, "replace", full)
            with pytest.raises(NotSavedError, match=r"nothing was changed.*No space left"):
                await service.domains.add(["one.test"], None)
        assert not _has(service, "one.test")
        assert len((await service.domains.add(["one.test"], None)).changed) == 1
        assert len((await service.domains.remove(["one.test", "two.test"])).changed) == 1
    async with stage.running(state_directory=str(stage.path.parent)) as service:
        assert not _has(service, "one.test")


async def test_a_restart_keeps_changes_and_a_reload_accepts_a_held_back_list(
    stage: Stage, sql: str
) -> None:
    directory = stage.path.parent
    _fill(directory, ["one.test"])
    _write(stage, "{api: true}", sql)
    async with stage.running(state_directory=str(directory)) as service:
        for name in ("two.test", "three.test"):
            await service.domains.add([name], None)
        await service.domains.remove(["two.test"])
        # The API's list has no time of last fetch, because it is never fetched.
        assert service.view().sources["api"].good_at is None
        assert service.view().sources[PANEL].good_at
    _fill(directory, [])
    async with stage.running(state_directory=str(directory)) as service:
        assert _has(service, "three.test")
        assert not _has(service, "two.test")
        assert (ListFiles(directory).read("api") or b"").endswith(b"\n*\n")
        # The database is now empty, so its list is held back and the last good list is served.
        await until(lambda: service.view().sources[PANEL].held_back, "the empty list")
        assert _has(service, "one.test")
        assert not (await service.reload(accept=True)).refused
        assert not _has(service, "one.test")


async def test_api_domains_return_when_a_bad_reload_is_undone(stage: Stage) -> None:
    directory = stage.path.parent
    _write(stage, "{api: true}")
    whole = stage.path.read_text()
    without_api = whole.replace("  - {api: true}\n", "")
    renamed = whole.replace("  default:", "  main:").replace("{profile: default", "{profile: main")
    renamed = renamed.replace("{api: true}", "{profile: main, api: true}")
    zone = whole.replace("profiles:", "  one.test: {nameservers: {ns1: [192.0.2.1]}}\nprofiles:")
    async with stage.running(state_directory=str(directory)) as service:
        await service.domains.add(["one.test"], None)
        stage.path.write_text(renamed)
        (error,) = (await service.reload()).errors
        assert "1 of the domains of api still use the profile default" in error
        for mistake in (renamed, zone, without_api):
            stage.path.write_text(mistake)
            assert not (await service.reload(accept=mistake is renamed)).refused
            assert not _has(service, "one.test")
            stage.path.write_text(whole)
            assert not (await service.reload()).refused
            assert _has(service, "one.test"), mistake
        # A domain that is removed while a configured zone hides it must not return when that zone
        # is removed.
        stage.path.write_text(zone)
        assert not (await service.reload()).refused
        await service.domains.remove(["one.test"])
        stage.path.write_text(whole)
        assert not (await service.reload()).refused
        assert not _has(service, "one.test")


async def test_ages_and_failures_go_on_over_starts_and_reloads(stage: Stage, sql: str) -> None:
    directory = stage.path.parent
    _fill(directory, ["one.test"])
    _write(stage, sql)
    async with stage.running(state_directory=str(directory)) as service:
        await until(lambda: service.view().sources[PANEL].failures, "the first refresh")
    (directory / "panel.db").unlink()
    then = time.time() - 1000
    ListFiles(directory).note_good({PANEL: then, "another": then})
    async with stage.running(state_directory=str(directory)) as service:

        def failures() -> int:
            return service.view().sources[PANEL].failures.get("unreachable", 0)

        await until(failures, "a failure")
        assert service.view().sources[PANEL].good_at == pytest.approx(then)
        before = failures()
        text = stage.path.read_text()
        parked = "  parked: {nameservers: [ns1.example.com.], mx: none}\n"
        stage.path.write_text(text.replace("domains:\n", f"{parked}domains:\n"))
        assert not (await service.reload()).refused
        assert failures() >= before
        assert service.view().sources[PANEL].good_at == pytest.approx(then)
        assert _has(service, "one.test")


async def test_a_list_accepted_late_uses_the_current_configuration(
    stage: Stage, reports: list[OnChange]
) -> None:
    _fill(stage.path.parent, [f"old{number}.test" for number in range(30)])
    _write(stage, f'{{sql: {{url: "{PANEL}", query: select name from domains, refresh: 1h}}}}')
    async with stage.running() as service:
        await until(lambda: reports, "the source")
        _fill(stage.path.parent, ["new.test", "zone.test"])
        reports[0]()
        await until(lambda: service.view().sources[PANEL].held_back, "the short list")
        text = stage.path.read_text()
        zone = "  zone.test: {nameservers: {ns1: [192.0.2.1]}}\n"
        stage.path.write_text(text.replace("profiles:\n", f"{zone}profiles:\n"))
        assert not (await service.reload()).refused
        await service.domains.accept(PANEL)
        assert _has(service, "new.test")
        assert not _has(service, "zone.test")


async def test_skipped_api_names_are_searched_again_only_if_a_change_affects_them(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    _write(stage, "{api: true}")
    more = "profiles:\n  parked: {nameservers: [ns1.example.com.], mx: none}\n"
    text = stage.path.read_text().replace("profiles:\n", more)
    stage.path.write_text(text)
    async with stage.running(state_directory=str(stage.path.parent)) as service:
        await service.domains.add(["clash.test", "one.test"], "parked")
        zone = "  one.test: {nameservers: {ns1: [192.0.2.1]}}\nprofiles:"
        text = text.replace("customer.test", "customer.test, clash.test")
        stage.path.write_text(text.replace("profiles:", zone))
        assert not (await service.reload()).refused
        search = Mock(wraps=skipped_by_api)
        monkeypatch.setattr("rrdns.service.lists.domain_lists.skipped_by_api", search)
        await service.domains.add(["new.test"], None)
        search.assert_not_called()
        for left, name in ((2, "one.test"), (1, "clash.test")):
            assert service.view().sources["api"].odd == left
            await service.domains.remove([name])
        assert service.view().sources["api"].odd == 0


async def test_accounts_of_one_panel_keep_their_lists_while_it_is_down(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    working = {"a", "b"}

    async def fetch(fetcher: WebFetcher) -> Texts:
        account = Path(fetcher._page.headers_file or "").name
        if account not in working:
            raise FetchError(FailureReason.UNREACHABLE, "the panel is down")
        return {None: f"{account}.test".encode()}

    def write(accounts: str) -> None:
        _write(stage, *(f"url: {{url: 'http://p.test/', headers_file: {a}}}" for a in accounts))

    def served(service: Service) -> list[str]:
        lists = [each for name, each in service.domain_lists.lists.items() if "p.test" in name]
        return ["".join(chr(name[1]) for name in domains) for domains in lists]

    monkeypatch.setattr(WebFetcher, "fetch", fetch)
    write("ab")
    async with stage.running(state_directory=str(stage.path.parent)) as service:
        await until(lambda: service.ready, "both lists")
    working.clear()
    # The new account c has no list, and must not get the copy that b leaves under its name.
    for accounts in ("ab", "ba", "cba", "cba", "a"):
        write(accounts)
        async with stage.running(state_directory=str(stage.path.parent)) as service:
            assert served(service) == [each.strip("c") for each in accounts]


@pytest.mark.parametrize("failing", [PANEL, "domains.txt"])
async def test_accept_warns_only_of_the_list_that_it_cannot_save(
    stage: Stage, sql: str, monkeypatch: pytest.MonkeyPatch, failing: str
) -> None:
    directory, real = stage.path.parent, ListFiles.replace

    def replace(files, source, lines):
        if source == failing:
            raise OSError(28, "No space left")
        real(files, source, lines)

    _fill(directory, ["one.test"])
    (directory / "domains.txt").write_text("two.test\n")
    _write(stage, sql, "{file: domains.txt}")
    async with stage.running(state_directory=str(directory)) as service:
        _fill(directory, [])
        (directory / "domains.txt").write_text("")
        await service.reload()
        await until(lambda: service.view().sources[PANEL].held_back, "the empty list")
        monkeypatch.setattr(ListFiles, "append", lambda *_: False)
        monkeypatch.setattr(ListFiles, "replace", replace)
        assert await service.domains.accept(failing) == [
            f"not saved yet, so a restart may undo this: {directory}/sources: No space left"
        ]
        (other,) = {PANEL, "domains.txt"} - {failing}
        assert await service.domains.accept(other) == []
        assert not _has(service, "one.test")
        assert not _has(service, "two.test")
