"""Tests the fetches of an operator's reload."""

import asyncio

from support.waiting import until
from support.worlds.served import names

from rrdns.features.domain_sources.command import CommandFetcher
from rrdns.service.reload import commands, list_contents


async def test_a_reload_only_warns_of_a_list_that_is_not_applied(stage, fill, monkeypatch):
    async def warning():
        done = await service.reload()
        assert (done.errors, done.changes) == ([], [])
        return "".join(each for each in done.warnings if each.startswith("cat "))

    async with stage.running() as service:
        await until(lambda: service.ready, "the first list")
        await service.reload()
        fill("fetched.txt", names(50))
        assert "held back: 50 of 100 domains are gone (customer50.test" in await warning()
        (stage.path.parent / "fetched.txt").unlink()
        assert "could not be fetched" in await warning()
        monkeypatch.setattr(commands, "_FETCH_SECONDS", 0.05)
        monkeypatch.setattr(CommandFetcher, "fetch", lambda _: asyncio.Event().wait())
        assert "is still being read" in await warning()


async def test_a_reload_waits_once_for_a_source_that_has_never_loaded(stage, fill, monkeypatch):
    async with stage.running() as service:
        await until(lambda: service.ready, "the first list")
        monkeypatch.setattr(list_contents, "_FIRST_SECONDS", 0.01)
        monkeypatch.setattr(commands, "_FETCH_SECONDS", 3600.0)
        hanging = "  - command: {run: [sleep, '600'], timeout: 10m}\n"
        stage.path.write_text(stage.path.read_text() + hanging)
        for count in 101, 102:
            fill("fetched.txt", names(count))
            reload = asyncio.create_task(service.reload())
            await until(reload.done, "the reload")
            done = reload.result()
            assert "sleep is still being read: its list is applied afterwards" in done.warnings
            assert any(line.startswith("cat: 1 added") for line in done.changes)


async def test_a_reload_reports_the_list_of_a_source_that_it_has_changed(stage, fill):
    async def reloaded(old, new):
        stage.path.write_text(stage.path.read_text().replace(old, new))
        done = await service.reload()
        return "\n".join([*done.changes, *done.warnings])

    async with stage.running() as service:
        await until(lambda: service.ready, "the first list")
        assert "cat could not be fetched" in await reloaded("fetched.txt", "missing.txt")
        fill("few.txt", names(50))
        assert "cat is held back" in await reloaded("missing.txt", "few.txt")
        fill("more.txt", names(101))
        assert "1 added (customer100.test)" in await reloaded("few.txt", "more.txt")
