"""Tests accepting a held-back list whose source has changed since the operator saw it."""

import asyncio
import time
from contextlib import AsyncExitStack, asynccontextmanager
from unittest.mock import AsyncMock, Mock

import pytest
from support.machines.ports import free_port
from support.servers.forking import forked_checker
from support.waiting import until

from rrdns.features.domain_sources import polling
from rrdns.features.domain_sources.command import CommandFetcher
from rrdns.features.domain_sources.fetcher import FailureReason, FetchError
from rrdns.model.errors import NoListError
from rrdns.model.names import to_text
from rrdns.process.current_client import CLIENT_HAS_LEFT
from rrdns.service.cold_start import load_or_recall
from rrdns.service.lists import fetched_lists
from rrdns.service.reload import commands
from rrdns.service.service import Service

ALL = [f"shop{number}.test" for number in range(100)]
ALL_GONE = "all 100 domains are gone (shop0.test, shop1.test, shop10.test and 97 more)"
WRONG = [f"other{number}.test" for number in range(25)]
FILE, FETCHED, SECOND = "main.txt", "cat", "cat#2"
FILES = {FILE: FILE, FETCHED: "fetched.txt", SECOND: "second.txt"}
both_commands = pytest.mark.parametrize("command", ["domain accept", "reload --accept"])


class Site:
    """A server whose lists are files: it reads one itself, and fetches the others with `cat`."""

    def __init__(self, stage):
        self.stage, self.directory = stage, stage.path.parent

    def fill(self, source, names):
        (self.directory / FILES[source]).write_text("".join(f"{name}\n" for name in names))

    def edit(self, old, new):
        text = self.stage.path.read_text()
        assert old in text
        self.stage.path.write_text(text.replace(old, new))

    @asynccontextmanager
    async def running(self, *sources):
        self.stage.write("127.0.4.1", check="none")
        with self.stage.path.open("a") as file:
            for source in sources:
                self.fill(source, ALL)
                run = f"{{run: [cat, '{self.directory / FILES[source]}'], refresh: 1h}}"
                file.write(f"  - file: {FILE}\n" if source == FILE else f"  - command: {run}\n")
        async with self.stage.running() as self.service:
            await until(lambda: self.service.ready, "the first lists")
            yield

    async def hold(self, source, names):
        self.fill(source, names)
        if source == FILE:
            await self.service.reload()
        else:
            self.service.fetched_lists.followed()[source].refresh()
        await until(lambda: self.held(source), "the hold")

    async def accept(self, command, source):
        """Return the refusal, or "" if the command succeeds."""
        if command == "reload --accept":
            done = await self.service.reload(accept=True)
            return "\n".join(done.errors)
        try:
            await self.service.domains.accept(source)
        except NoListError as error:
            return str(error)
        return ""

    async def accept_slowly(self, source):
        """Start `reload --accept`; return its task, and an event that lets `source` answer."""
        following = self.service.fetched_lists.followed()[source]
        asked, answer, refresh = asyncio.Event(), asyncio.Event(), following._refresh

        async def slowly():
            asked.set()
            await answer.wait()
            await refresh()

        following._refresh = slowly
        accepting = asyncio.create_task(self.accept("reload --accept", None))
        await until(asked.is_set, "the fetch")
        return accepting, answer

    def held(self, source):
        return self.service.view().sources[source].held_back

    def served(self):
        names = {to_text(name).removesuffix(".") for name in self.service.publisher.config.domains}
        return names - {"customer.test"}


@pytest.fixture
def site(stage):
    return Site(stage)


@both_commands
@pytest.mark.parametrize(
    ("shown", "now"), [(WRONG, ALL), (ALL[:60], []), (ALL[:60], ALL[:30])], ids=len
)
async def test_a_file_that_lacks_much_of_the_shown_version_is_reloaded(site, command, shown, now):
    async with site.running(FILE):
        await site.hold(FILE, shown)
        site.fill(FILE, now)
        if now != ALL:
            assert "held back" in await site.accept(command, FILE)
            assert site.served() == set(ALL)
        assert await site.accept(command, FILE) == ""
        assert (site.served(), site.held(FILE)) == (set(now), None)


async def test_a_file_that_was_unreadable_has_shown_no_loss(site):
    (site.directory / "state").mkdir()
    site.stage.write("127.0.4.1", check="none")
    site.edit("state_directory: null", "state_directory: state")
    site.edit("domains:\n", f"domains:\n  - file: {FILE}\n")
    site.fill(FILE, ALL)
    async with site.stage.running():
        pass
    (site.directory / FILE).unlink()
    recalled = load_or_recall(str(site.stage.path))
    site.service = Service(site.stage.on_free_port(recalled), site.stage.notifier, forked_checker)
    async with AsyncExitStack() as stack:
        await site.service.start(stack)
        assert "cannot be read" in site.held(FILE)
        site.fill(FILE, [])
        assert "held back" in await site.accept("domain accept", FILE)
        assert site.served() == set(ALL)
        site.fill(FILE, ALL[:99])
        assert await site.accept("domain accept", FILE) == ""
        assert site.served() == set(ALL[:99])


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
@pytest.mark.parametrize(
    ("shown", "now"), [([], ALL), (ALL[:60], ALL[:60]), (ALL[:60], ALL[:50])], ids=len
)
async def test_the_current_version_is_applied(site, command, source, shown, now):
    async with site.running(source):
        await site.hold(source, shown)
        site.fill(source, now)
        assert await site.accept(command, source) == ""
        assert (site.served(), site.held(source)) == (set(now), None)


@both_commands
async def test_a_fetched_list_that_has_lost_much_more_is_refused_once(site, command):
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        site.fill(FETCHED, [])
        refusal = await site.accept(command, FETCHED)
        assert "all 100 domains are gone" in refusal
        assert (site.served(), site.held(FETCHED)) == (set(ALL), ALL_GONE)
        assert await site.accept(command, FETCHED) == ""
        assert site.served() == set()


async def test_a_reload_applies_only_the_lists_that_are_as_shown(site):
    async with site.running(FILE, FETCHED, SECOND):
        for source in (FILE, FETCHED, SECOND):
            await site.hold(source, ALL[:60])
        site.fill(SECOND, [])
        assert (await site.accept("reload --accept", None)).startswith(f"{SECOND} was not")
        sources = site.service.view().sources
        assert [sources[each].domains for each in FILES] == [60, 60, 100]


@pytest.mark.parametrize("has_new_profile", [False, True])
@pytest.mark.parametrize("accept", [False, True])
async def test_a_reload_fetches_a_held_back_list_once(site, monkeypatch, accept, has_new_profile):
    fetch = AsyncMock(return_value={None: b""})
    monkeypatch.setattr(polling, "_PAUSE_SECONDS", 0.0)
    monkeypatch.setattr(polling, "_LONGEST_PAUSE_SECONDS", 0.0)
    monkeypatch.setattr(commands, "_FETCH_SECONDS", 60.0)
    async with site.running(FETCHED):
        site.edit("  - command", "  - profile: default\n    command")
        await site.service.reload()
        await site.hold(FETCHED, [])
        monkeypatch.setattr(CommandFetcher, "fetch", fetch)
        if has_new_profile:
            gold = "  gold: {nameservers: [ns1.example.com.], mx: none}\n"
            site.edit("profiles:\n", f"profiles:\n{gold}")
        await site.service.reload(accept=accept)
        assert fetch.call_count == 1


async def test_the_reload_of_the_watcher_fetches_nothing(site, monkeypatch):
    async with site.running(FETCHED):
        await site.hold(FETCHED, [])
        monkeypatch.setattr(polling.ListSource, "refresh", refresh := Mock())
        assert await site.service.reloads._reload_watched([str(site.stage.path)])
        refresh.assert_not_called()


async def test_a_plain_reload_notices_a_repair(site):
    async with site.running(FETCHED):
        await site.hold(FETCHED, [])
        site.fill(FETCHED, ALL)
        await site.service.reload()
        await until(lambda: not site.held(FETCHED), "the repaired list")


@both_commands
@pytest.mark.parametrize("wait_seconds", [None, 3600.0])
async def test_a_list_stays_held_back_while_its_source_is_down(
    site, monkeypatch, command, wait_seconds
):
    error = FetchError(FailureReason.LOCAL, "down", wait_seconds)
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        monkeypatch.setattr(CommandFetcher, "fetch", AsyncMock(side_effect=error))
        for _ in range(2):
            assert "cannot be fetched" in await site.accept(command, FETCHED)
        assert site.served() == set(ALL)


@both_commands
async def test_only_accepting_ends_a_pause_that_the_source_asked_for(site, monkeypatch, command):
    error = FetchError(FailureReason.REFUSED, "busy", 3600.0)
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        with monkeypatch.context() as patch:
            patch.setattr(CommandFetcher, "fetch", AsyncMock(side_effect=error))
            await site.service.reload()
        assert "cat could not be fetched: busy" in (await site.service.reload()).warnings
        assert await site.accept(command, FETCHED) == ""
        assert site.served() == set(ALL[:60])


async def test_domains_that_move_into_a_held_back_list_stay_served(site, monkeypatch):
    error = FetchError(FailureReason.LOCAL, "down")
    async with site.running(FILE, FETCHED):
        site.fill(FILE, [*ALL, *WRONG])
        await site.service.reload()
        await site.hold(FETCHED, [*ALL[:60], *WRONG, "new.test"])
        site.edit(f"  - file: {FILE}\n", "")
        assert (await site.service.reload()).refused
        with monkeypatch.context() as patch:
            patch.setattr(CommandFetcher, "fetch", AsyncMock(side_effect=error))
            assert "cannot be fetched" in await site.accept("reload --accept", None)
        assert site.served() == {*ALL, *WRONG}
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == {*ALL[:60], *WRONG, "new.test"}


@pytest.mark.parametrize("is_file_held", [False, True])
async def test_a_source_that_hangs_delays_no_other_reload(site, is_file_held):
    async with site.running(FILE, FETCHED):
        site.fill(FETCHED, [*ALL, *WRONG])
        await site.service.reload()
        if is_file_held:
            await site.hold(FILE, [])
        await site.hold(FETCHED, ALL[:60])
        accepting, _ = await site.accept_slowly(FETCHED)
        site.fill(FILE, [])
        site.edit(site.stage.path.read_text().splitlines(keepends=True)[-1], "")
        assert (await site.service.reload()).refused
        assert not (await site.service.reload(accept=True)).errors
        assert site.served() == set()
        await accepting


async def test_a_source_that_hangs_delays_no_edit_without_a_loss(site):
    async with site.running(FILE, FETCHED):
        await site.hold(FETCHED, ALL[:60])
        site.fill(FILE, [*ALL, "new.test"])
        accepting, answer = await site.accept_slowly(FETCHED)
        assert "new.test" in site.served()
        answer.set()
        assert await accepting == ""


@pytest.mark.parametrize("other", [FILE, SECOND, "configuration"])
async def test_a_command_that_is_interrupted_during_the_wait_accepts_nothing(site, other):
    async with site.running(FETCHED, SECOND, FILE):
        site.fill(FILE, [*ALL, *WRONG])
        await site.service.reload()
        await site.hold(FETCHED, ALL[:60])
        if other == "configuration":
            site.edit(f"  - file: {FILE}\n", "")
            assert (await site.service.reload()).refused
        else:
            await site.hold(other, ALL[:60])
        before = site.service.domain_lists.lists
        token = CLIENT_HAS_LEFT.set(has_left := Mock(return_value=False))
        accepting, answer = await site.accept_slowly(FETCHED)
        CLIENT_HAS_LEFT.reset(token)
        if other == SECOND:
            source = site.service.fetched_lists.followed()[SECOND]
            await source.refetch(time.monotonic())
            await source.refetch(time.monotonic())
        has_left.return_value = True
        answer.set()
        assert "interrupted" in await accepting
        assert site.service.domain_lists.lists == before


async def test_a_file_that_is_held_back_during_the_wait_is_not_accepted(site):
    async with site.running(FILE, FETCHED):
        await site.hold(FETCHED, ALL[:60])
        site.edit("[customer.test]", f"{WRONG}")
        await site.service.reload()
        site.edit(f"{WRONG}", "[customer.test]")
        assert (await site.service.reload()).refused
        accepting, answer = await site.accept_slowly(FETCHED)
        site.fill(FILE, ALL[:60])
        await site.service.reloads.reload()
        answer.set()
        assert "held back" in await accepting
        assert site.served() == set(ALL)


@pytest.mark.parametrize("between", ["a repair", "another accept"])
async def test_a_larger_loss_that_is_shown_during_the_wait_is_not_accepted(site, between):
    async with site.running(FILE, FETCHED):
        await site.hold(FETCHED, ALL[:60])
        await site.hold(FILE, ALL[:60])
        accepting, answer = await site.accept_slowly(FETCHED)
        if between == "a repair":
            site.fill(FILE, ALL)
            await site.service.reloads.reload()
        site.fill(FILE, [])
        if between == "a repair":
            await site.service.reloads.reload()
        else:
            assert "not accepted" in await site.accept("domain accept", FILE)
        answer.set()
        assert "held back" in await accepting
        assert site.served() == set(ALL)
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set(ALL[:60])


async def test_a_refusal_that_is_repaired_during_the_wait_approves_no_loss(site):
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        site.edit("[customer.test]", f"{WRONG}")
        await site.service.reload()
        site.edit(f"{WRONG}", "[customer.test]")
        assert (await site.service.reload()).refused
        accepting, answer = await site.accept_slowly(FETCHED)
        more = [*WRONG, *(f"new{number}.test" for number in range(100))]
        site.edit("[customer.test]", f"{more}")
        await site.service.reloads.reload()
        site.edit(f"{more}", "[customer.test]")
        answer.set()
        assert "not accepted" in await accepting
        assert site.served() == {*ALL, *more}


async def test_a_reload_that_changes_nothing_during_the_wait_does_not_end_the_accept(site):
    async with site.running(FILE, FETCHED):
        await site.hold(FETCHED, ALL[:60])
        await site.hold(FILE, ALL[:60])
        accepting, answer = await site.accept_slowly(FETCHED)
        await site.service.reloads.reload()
        answer.set()
        assert await accepting == ""
        assert site.served() == set(ALL[:60])


async def test_a_loss_that_a_running_reload_shows_limits_the_accept(site):
    async with site.running(FILE):
        reloads = site.service.reloads
        accepted = reloads.as_shown()
        await site.hold(FILE, ALL[:60])
        site.fill(FILE, [])
        assert (await reloads.reload(accepted)).held_back
        assert site.served() == set(ALL)


async def test_a_source_that_fails_is_not_awaited_again_after_the_files(site, monkeypatch):
    async with site.running(FILE, FETCHED):
        await site.hold(FILE, [])
        await site.hold(FETCHED, ALL[:60])
        monkeypatch.setattr(polling.ListSource, "refetch", refetch := AsyncMock(return_value=False))
        assert "cannot be fetched" in await site.accept("reload --accept", None)
        assert (site.held(FILE), refetch.call_count) == (None, 1)


@both_commands
async def test_an_interrupted_command_accepts_no_fetched_list(site, command):
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        token = CLIENT_HAS_LEFT.set(lambda: True)
        assert "interrupted" in await site.accept(command, FETCHED)
        CLIENT_HAS_LEFT.reset(token)
        assert site.served() == set(ALL)


@pytest.mark.parametrize("command", ["domain accept", "reload --accept", "removed"])
async def test_an_interrupted_command_accepts_no_file_and_no_configuration(site, command):
    async with site.running(FILE):
        await site.hold(FILE, ALL[:60])
        if command == "removed":
            command = "reload --accept"
            site.edit(f"  - file: {FILE}\n", "")
            assert (await site.service.reload()).refused
        token = CLIENT_HAS_LEFT.set(lambda: True)
        assert "accept" in await site.accept(command, FILE)
        CLIENT_HAS_LEFT.reset(token)
        assert site.served() == set(ALL)
        assert await site.accept(command, FILE) == ""


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
async def test_a_later_hold_does_not_count_as_shown(site, command, source):
    async with site.running(source):
        await site.hold(source, ALL[:60])
        await site.hold(source, [])
        await until(lambda: site.held(source).startswith("all"), "the second hold")
        assert "not accepted" in await site.accept(command, source)
        assert site.served() == set(ALL)
        assert await site.accept(command, source) == ""
        assert site.served() == set()


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
@pytest.mark.parametrize("is_held_again", [False, True])
async def test_an_earlier_larger_loss_does_not_count_as_shown(site, command, source, is_held_again):
    async with site.running(source):
        await site.hold(source, [])
        await site.hold(source, ALL[:60])
        await until(lambda: site.held(source).startswith("40 of"), "the second hold")
        site.fill(source, [])
        if is_held_again:
            await site.service.reload()
        assert "not accepted" in await site.accept(command, source)
        assert site.served() == set(ALL)
        assert await site.accept(command, source) == ""
        assert site.served() == set()


async def test_one_repetition_accepts_a_configuration_and_a_list_that_shrank_twice(site):
    async with site.running(FETCHED, FILE):
        site.fill(FILE, [*ALL, *WRONG])
        await site.service.reload()
        await site.hold(FETCHED, ALL[:60])
        await site.hold(FETCHED, ALL[:20])
        await until(lambda: site.held(FETCHED).startswith("80 of"), "the second hold")
        lines = site.stage.path.read_text().splitlines(keepends=True)
        site.stage.path.write_text("".join(lines[:-1]))
        assert "80 of" in await site.accept("reload --accept", None)
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set(ALL[:20])


async def test_an_earlier_refusal_for_a_larger_loss_does_not_count_as_shown(site):
    async with site.running(FILE, FETCHED):
        site.fill(FILE, [*ALL, *WRONG])
        await site.service.reload()
        lines = site.stage.path.read_text().splitlines(keepends=True)
        for last in [], lines[-1:], [], []:
            site.stage.path.write_text("".join(lines[:-2] + last))
            assert (await site.service.reload()).refused
        assert len(site.service.reloads.shown._refused) == 2
        assert "not accepted" in await site.accept("reload --accept", None)
        assert site.served() == {*ALL, *WRONG}
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set()


@pytest.mark.parametrize("is_reloaded", [False, True])
async def test_a_configuration_that_loses_more_than_its_refusal_is_refused_once(site, is_reloaded):
    async with site.running(FILE, FETCHED):
        site.fill(FILE, [*ALL, *WRONG])
        await site.service.reload()
        site.edit(f"  - file: {FILE}\n", "")
        assert (await site.service.reload()).refused
        site.edit(site.stage.path.read_text().splitlines(keepends=True)[-1], "")
        if is_reloaded:
            await site.service.reload()
        assert "not accepted" in await site.accept("reload --accept", None)
        assert site.served() == {*ALL, *WRONG}
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set()


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
async def test_waiting_domains_do_not_make_a_further_loss_look_small(site, command, source):
    waiting = [f"new{number}.test" for number in range(1000)]
    async with site.running(source):
        await site.hold(source, ALL[:60] + waiting)
        for count in 30, 5:
            site.fill(source, ALL[:count] + waiting)
            assert "not accepted" in await site.accept(command, source)
            assert site.served() == set(ALL)
        assert await site.accept(command, source) == ""
        assert site.served() == {*ALL[:5], *waiting}


async def test_many_refusals_are_not_kept_and_approve_no_loss(site):
    async with site.running(FILE):
        site.edit(f"  - file: {FILE}\n", "")
        cut = site.stage.path.read_text()
        versions = [[f"v{each}-{number}.test" for number in range(25)] for each in range(5)]
        # The one version that shows a smaller loss comes too late to be recorded.
        common = [name for each in versions for name in each]
        for names in *versions, ALL[:60], common:
            site.stage.path.write_text(f"{cut}  - names: {names}\n")
            assert (await site.service.reload()).refused
        assert len(site.service.reloads.shown._refused) == 3
        assert "not accepted" in await site.accept("reload --accept", None)
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set(common)


async def test_a_syntax_error_does_not_end_the_limit_of_a_refusal(site):
    async with site.running(FILE):
        site.edit(f"  - file: {FILE}\n", "")
        cut = site.stage.path.read_text()
        for rest in f"  - names: {ALL[:60]}\n", "  - names: [":
            site.stage.path.write_text(cut + rest)
            assert (await site.service.reload()).refused
        site.stage.path.write_text(cut)
        assert "not accepted" in await site.accept("reload --accept", None)
        assert site.served() == set(ALL)


async def test_any_loss_is_accepted_if_none_was_shown(site):
    async with site.running(FILE):
        site.fill(FILE, [])
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set()


async def test_accepting_a_file_does_not_remove_it_from_the_configuration(site):
    async with site.running(FILE):
        await site.hold(FILE, ALL[:60])
        site.edit(f"  - file: {FILE}\n", "")
        assert "reload --accept" in await site.accept("domain accept", FILE)
        assert site.served() == set(ALL)
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set()


@both_commands
async def test_a_fetch_that_ends_just_after_the_wait_is_compared_too(site, monkeypatch, command):
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        lists, fetched, tasks = site.service.domain_lists, site.service.fetched_lists, []

        async def refetch(following, _):
            tasks.append(asyncio.create_task(fetched._take(following.source, {None: b""})))
            await until(lambda: lists.changing.locked(), "the late list")
            return True

        async def slowly(work, *arguments, real=fetched_lists.in_background):
            # Keep the late list inside the lock until the command waits for that lock.
            if asyncio.current_task() in tasks and lists.changing.locked():
                await until(lambda: lists.changing._waiters, "the command")
            return await real(work, *arguments)

        monkeypatch.setattr(polling.ListSource, "refetch", refetch)
        monkeypatch.setattr(fetched_lists, "in_background", slowly)
        assert "all 100 domains are gone" in await site.accept(command, FETCHED)
        assert site.served() == set(ALL)


async def test_a_list_that_is_held_back_during_the_wait_is_not_accepted(site, monkeypatch):
    async def refetch(*_):
        await site.hold(SECOND, [])
        return True

    async with site.running(FETCHED, SECOND):
        await site.hold(FETCHED, ALL[:60])
        monkeypatch.setattr(polling.ListSource, "refetch", refetch)
        assert await site.accept("reload --accept", None) == ""
        assert (site.held(FETCHED), site.held(SECOND)) == (None, ALL_GONE)


async def test_a_loss_is_accepted_together_with_another_profile(site):
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        site.edit("profiles:\n", "profiles:\n  gold: {nameservers: [ns1.example.com.], mx: none}\n")
        site.edit("  - command", "  - profile: default\n    command")
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set(ALL[:60])


@pytest.mark.parametrize(
    ("old", "new", "repaired"),
    [("refresh: 1h", "refresh: 2h", FETCHED), (FILES[FETCHED], FILES[SECOND], SECOND)],
    ids=["another interval", "a corrected command"],
)
async def test_a_repair_counts_although_the_settings_have_changed(site, old, new, repaired):
    async with site.running(FETCHED):
        await site.hold(FETCHED, WRONG)
        site.fill(repaired, ALL)
        site.edit(old, new)
        assert await site.accept("reload --accept", None) == ""
        assert (site.served(), site.held(FETCHED)) == (set(ALL), None)


async def test_a_loss_is_accepted_together_with_another_interval(site):
    async with site.running(FETCHED):
        await site.hold(FETCHED, ALL[:60])
        site.edit("refresh: 1h", "refresh: 2h")
        assert await site.accept("reload --accept", None) == ""
        assert site.served() == set(ALL[:60])


async def test_a_loss_is_accepted_although_the_reload_renumbers_its_list(site):
    async with site.running(FETCHED, SECOND):
        await site.hold(SECOND, ALL[:60])
        lines = site.stage.path.read_text().splitlines(keepends=True)
        site.edit(lines[-2], "")
        assert await site.accept("reload --accept", None) == ""
        assert (site.served(), site.held(FETCHED)) == (set(ALL[:60]), None)


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
async def test_accepting_covers_no_further_loss_of_a_list_that_ends_badly(site, source, command):
    many = [f"shop{number}.test" for number in range(1000)]
    async with site.running(source):
        site.fill(source, many)
        await site.service.reload()
        await site.hold(source, [*many[:970], "Fatal error"])
        assert "line 971: Fatal error" in site.held(source)
        site.fill(source, [*many[:940], "Fatal error"])
        assert await site.accept(command, source)
        assert site.service.view().accepted_removals == 0
        await site.accept(command, source)
        assert not site.held(source)
        assert site.service.view().accepted_removals == 60


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
async def test_domains_of_another_source_hide_no_further_loss(site, source, command):
    others = [f"other{number}.test" for number in range(1000)]
    async with site.running(source):
        site.fill(SECOND, others)
        with site.stage.path.open("a") as file:
            file.write(f"  - file: {FILES[SECOND]}\n")
        await site.service.reload()
        await site.hold(source, [*ALL[:60], *others])
        site.fill(source, [*ALL[:5], *others])
        assert await site.accept(command, source)
        assert site.held(source)
        await site.accept(command, source)
        assert not site.held(source)


async def test_a_loss_that_was_never_shown_does_not_count_as_accepted(site):
    async with site.running(FILE):
        site.fill(FILE, ALL[:10])
        assert await site.accept("reload --accept", None) == ""
        assert (len(site.served()), site.service.view().accepted_removals) == (10, 0)


@pytest.mark.parametrize("is_repaired", [True, False])
async def test_a_list_that_is_not_accepted_changes_no_profile(site, monkeypatch, is_repaired):
    async with site.running(FETCHED, SECOND):
        site.fill(FETCHED, WRONG)
        site.edit(
            "profiles:\n", "profiles:\n  parked: {nameservers: [ns1.example.com], mx: none}\n"
        )
        await site.service.reload(accept=True)
        site.edit(
            "fetched.txt'], refresh: 1h}\n", "fetched.txt'], refresh: 1h}\n    profile: parked\n"
        )
        await site.service.reload(accept=True)
        await site.hold(FETCHED, ALL[:60] if is_repaired else ALL)
        await site.hold(SECOND, ALL[:60])
        site.fill(FETCHED, WRONG)
        if not is_repaired:
            error = FetchError(FailureReason.LOCAL, "down")
            monkeypatch.setattr(CommandFetcher, "fetch", AsyncMock(side_effect=error))
        assert bool(await site.accept("reload --accept", None)) is not is_repaired
        domains = site.service.publisher.config.domains
        parked = {to_text(name) for name, profile in domains.items() if profile.name == "parked"}
        assert parked == {f"{name}." for name in WRONG}
        assert bool(site.held(FETCHED)) is not is_repaired


async def test_a_refused_accept_unlocks_no_other_file(site):
    other, others = FILES[SECOND], [f"other{number}.test" for number in range(100)]
    async with site.running(FILE):
        site.fill(SECOND, others)
        site.edit("domains:\n", f"domains:\n  - file: {other}\n")
        await site.service.reload()
        site.fill(SECOND, others[:60])
        await site.hold(FILE, ALL[:60])
        site.fill(FILE, [])
        site.fill(SECOND, [])
        for source in FILE, other:
            assert "not accepted" in await site.accept("domain accept", source)
        assert site.served() == {*ALL, *others}


async def test_a_refused_accept_of_a_file_unlocks_no_fetched_list(site):
    async with site.running(FILE, FETCHED):
        site.edit("[customer.test]", f"{WRONG}")
        await site.service.reload()
        await site.hold(FILE, ALL[:60])
        await site.hold(FETCHED, ALL[:60])
        await site.hold(FETCHED, [])
        await until(lambda: site.held(FETCHED).startswith("all"), "the second hold")
        site.edit(f"{WRONG}", "[customer.test]")
        assert "not accepted" in await site.accept("domain accept", FILE)
        assert "it has lost more" in await site.accept("domain accept", FETCHED)


@pytest.mark.parametrize("is_down", [False, True])
async def test_domains_that_move_between_held_back_lists_stay_served(site, monkeypatch, is_down):
    moving, served = set(WRONG), []
    async with site.running(FETCHED, SECOND):
        site.fill(FETCHED, [*ALL, *WRONG])
        await site.service.reload()
        await site.hold(FETCHED, ALL)
        await site.hold(SECOND, [*ALL[:60], *WRONG])
        if is_down:
            second = site.service.fetched_lists.followed()[SECOND]
            monkeypatch.setattr(second, "refetch", AsyncMock(return_value=False))
        lists = site.service.domain_lists

        async def enter(*arguments, real=lists.enter):
            await real(*arguments)
            served.append(moving <= site.served())

        monkeypatch.setattr(lists, "enter", enter)
        assert bool(await site.accept("reload --accept", None)) is is_down
        assert served == ([True] if is_down else [True, True])


@pytest.mark.parametrize("source", [FILE, FETCHED])
async def test_the_version_that_is_held_back_is_known_until_it_is_accepted(site, source):
    async with site.running(source):
        await site.hold(source, [*ALL[:60], "new.test"])
        assert {name: len(new) for name, new in site.service.domains.held_back().items()} == {
            source: 61
        }
        assert await site.accept("domain accept", source) == ""
        assert site.service.domains.held_back() == {}


@both_commands
@pytest.mark.parametrize("source", [FILE, FETCHED])
@pytest.mark.parametrize("has_peers", [False, True])
async def test_an_accept_says_that_the_peers_need_their_own(site, command, source, has_peers):
    async with site.running(source):
        service = site.service
        if has_peers:
            site.edit("nodes:", f"peers: {{servers: ['127.0.0.1:{free_port()}']}}\nnodes:")
            await service.reload()
        await site.hold(source, ALL[:60])
        if command == "domain accept":
            warnings = await service.domains.accept(source)
        else:
            warnings = (await service.reload(accept=True)).warnings
        assert ("each peer needs its own accept" in str(warnings)) is has_peers
        assert "each peer" not in str((await service.reload(accept=True)).warnings)


@pytest.mark.parametrize(
    ("change", "is_accepted"),
    [
        ("a new domain", False),
        ("a cancelled domain", False),
        ("one domain of a file that ends badly", True),
        ("a repaired file", False),
        ("a file that was not shown", True),
        ("a list whose domains stay served", True),
        ("a removed source", True),
    ],
)
async def test_peers_are_advised_only_if_a_loss_was_accepted(site, change, is_accepted):
    sources = (FILE, FETCHED) if change == "a list whose domains stay served" else (FILE,)
    async with site.running(*sources):
        site.service.domains.has_peers = lambda: True
        match change:
            case "a new domain":
                site.fill(FILE, [*ALL, "new.test"])
            case "a cancelled domain":
                site.fill(FILE, ALL[1:])
            case "one domain of a file that ends badly":
                await site.hold(FILE, [*ALL[1:], "Fatal error"])
            case "a repaired file":
                await site.hold(FILE, ALL[:60])
                site.fill(FILE, [*ALL, "new.test"])
            case "a file that was not shown":
                site.fill(FILE, ALL[:60])
            case "a list whose domains stay served":
                await site.hold(FETCHED, ALL[:60])
            case "a removed source":
                site.edit(f"  - file: {FILE}\n", "")
        done = await site.service.reload(accept=True)
        assert done.changes
        assert ("each peer needs its own accept" in str(done.warnings)) is is_accepted
