"""Tests a reload that replaces a list with a source that is slow, hangs or fails."""

import asyncio
import os
from contextlib import AsyncExitStack
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner
from support.servers.forking import forked_checker
from support.waiting import until

from rrdns.cli import cli
from rrdns.model.names import from_text
from rrdns.process.current_client import CLIENT_HAS_LEFT
from rrdns.service.cold_start import load_or_recall
from rrdns.service.reload import activation, list_contents
from rrdns.service.service import Service

NAMES = [f"shop{number}.test" for number in range(100)]
OLD = "  - file: old.txt\n"


class Move:
    """Moves 100 domains from a file to a command, which answers only after `answer`."""

    def __init__(self, stage):
        self.stage, self.directory = stage, stage.path.parent
        (self.directory / "old.txt").write_text("\n".join(NAMES) + "\n")
        (self.directory / "state").mkdir()
        stage.write("127.0.4.1", check="none")
        self.edit("state_directory: null", "state_directory: state")
        self.edit("domains:\n", f"domains:\n  - api: true\n{OLD}")
        self.export, self.pids = self.directory / "new.txt", self.directory / "pids"
        self.pids.touch()
        script = 'echo $$ >>"$1"; until [ -e "$0" ]; do sleep 0.02; done; cat "$0"'
        run = f"[sh, -c, '{script}', '{self.export}', '{self.pids}']"
        self.new = f"  - command: {{run: {run}, timeout: 5m}}\n"

    def edit(self, old, new):
        text = self.stage.path.read_text()
        assert old in text
        self.stage.path.write_text(text.replace(old, new))

    def answer(self, text=None):
        (draft := self.directory / "draft").write_bytes(text or "\n".join(NAMES).encode())
        draft.rename(self.export)

    def is_running(self):
        return any(Path("/proc", pid).exists() for pid in self.pids.read_text().split())


@pytest.fixture
def move(stage):
    return Move(stage)


@pytest.fixture
def long_wait(monkeypatch):
    """Make the first wait end at once; return an event that is set when the long one begins."""
    begun, real = asyncio.Event(), list_contents.NewSources.wait_for

    async def wait_for(*arguments):
        begun.set()
        await real(*arguments)

    monkeypatch.setattr(list_contents, "_FIRST_SECONDS", 0.0)
    monkeypatch.setattr(list_contents, "_POLL_SECONDS", 0.01)
    monkeypatch.setattr(activation, "_NEEDED_SECONDS", 3600.0)
    monkeypatch.setattr(list_contents.NewSources, "wait_for", wait_for)
    return begun


def served(service):
    return sum(from_text(name) in service.publisher.config.domains for name in NAMES)


@pytest.mark.parametrize("accept", [False, True])
async def test_a_slow_source_is_awaited_and_delays_no_api_request(move, long_wait, accept):
    async with move.stage.running() as service:
        move.edit(OLD, move.new)
        reload = asyncio.create_task(service.reload(accept=accept))
        await until(long_wait.is_set, "the long wait")
        assert (await service.domains.add(["new.test"], None)).changed
        assert (served(service), reload.done()) == (100, False)
        move.answer()
        assert not (await reload).errors
        assert len(service.domain_lists.lists["sh"]) == 100
        assert from_text("new.test") in service.publisher.config.domains


async def test_a_plain_reload_gives_up_on_a_source_that_hangs(move, long_wait, monkeypatch):
    monkeypatch.setattr(activation, "_NEEDED_SECONDS", 0.01)
    async with move.stage.running() as service:
        move.edit(OLD, move.new)
        assert "sh gave no domains" in (await service.reload()).errors[0]
        assert long_wait.is_set()
        assert served(service) == 100


@pytest.mark.parametrize("accept", [False, True])
async def test_an_interrupted_command_stops_waiting_and_accepts_nothing(move, long_wait, accept):
    async with move.stage.running() as service:
        move.edit(OLD, move.new)
        token = CLIENT_HAS_LEFT.set(has_left := Mock(return_value=False))
        reload = asyncio.create_task(service.reload(accept=accept))
        CLIENT_HAS_LEFT.reset(token)
        await until(lambda: long_wait.is_set() and move.is_running(), "the long wait")
        has_left.return_value = True
        await until(reload.done, "the end of the reload")
        assert reload.result().refused
        assert "sh could not be fetched: the command was interrupted" in reload.result().errors[0]
        assert served(service) == 100
        await until(lambda: not move.is_running(), "the end of the command")


async def test_the_watcher_waits_although_the_command_that_started_it_has_ended(move, long_wait):
    async with move.stage.running() as service:
        move.edit(OLD, move.new)
        token = CLIENT_HAS_LEFT.set(lambda: True)
        reload = asyncio.create_task(service.reloads._reload_watched([str(move.stage.path)]))
        CLIENT_HAS_LEFT.reset(token)
        await until(long_wait.is_set, "the long wait")
        move.answer()
        assert await reload


async def test_a_stop_ends_the_wait_of_a_start(move, long_wait):
    stage = move.stage
    async with stage.running():
        pass
    move.edit(OLD, move.new)
    loaded = stage.on_free_port(load_or_recall(os.fspath(stage.path)))
    service = Service(loaded, stage.notifier, forked_checker)
    async with AsyncExitStack() as stack:
        start = asyncio.create_task(service.start(stack))
        await until(lambda: long_wait.is_set() and move.is_running(), "the long wait")
        service.stopping.set()
        await until(start.done, "the end of the start")
        assert served(service) == 100
    await until(lambda: not move.is_running(), "the end of the command")


@pytest.mark.parametrize("other", ["no source", "the API", "the configuration"])
@pytest.mark.parametrize("old", ["file", "command"])
async def test_a_line_in_latin_1_matters_only_if_no_other_source_has_its_domain(move, old, other):
    books = "xn--bcher-kva.test"
    item = OLD if old == "file" else f"  - command: {{run: [cat, '{move.directory}/old.txt']}}\n"
    move.edit(OLD, item)
    (move.directory / "old.txt").write_text("\n".join([*NAMES, books]))
    move.answer("\n".join(["bücher.test", *NAMES]).encode("latin-1"))
    if other == "the configuration":
        move.edit("[customer.test]", f"[customer.test, {books}]")
    async with move.stage.running() as service:
        await until(lambda: served(service) == 100, "the old list")
        await service.reload()
        if other == "the API":
            await service.domains.add([books], None)
        move.edit(item, move.new)
        check = ["check-config", "--fetch", "-c", str(move.stage.path)]
        checked = await asyncio.to_thread(CliRunner().invoke, cli, check)
        done = await service.reload()
        assert done.refused is (other == "no source")
        assert (checked.exit_code, f"lacks {books}" in checked.stderr) == (done.refused,) * 2
        if done.refused:
            assert f"sh could not be fetched: the list lacks {books}" in done.errors[0]
        assert served(service) == 100
        assert from_text(books) in service.publisher.config.domains
