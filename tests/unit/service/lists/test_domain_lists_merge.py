"""Tests that no domain is lost when another program changes the file of the API's list."""

import asyncio
import errno
import os
import threading
from contextlib import contextmanager
from itertools import count
from unittest.mock import Mock

import pytest
from support.waiting import DEADLINE_SECONDS, until

from rrdns.config.lists.list_log import read_list
from rrdns.model.errors import NotSavedError
from rrdns.model.names import to_text
from rrdns.service import state_watcher
from rrdns.service.lists import domain_lists
from rrdns.service.reload import activation
from rrdns.store.lists import ListFiles, kept_list


class ApiFile:
    """The file of the API's list, which starts with the domain old.test."""

    def __init__(self, stage):
        stage.write("127.0.4.1", check="none")
        stage.path.write_text(f"{stage.path.read_text()}  - {{api: true}}\n")
        self._stage, self._directory = stage, str(stage.path.parent)
        files = ListFiles(stage.path.parent)
        files.replace("api", [b"+default\ngone.test\nold.test\n*\n-\ngone.test\n"])
        self.path = files.guard("api").path
        self.backup = self.path.read_bytes()

    def running(self):
        return self._stage.running(state_directory=self._directory)

    def put(self, content):
        self.path.with_name("new").write_bytes(content)
        self.path.with_name("new").replace(self.path)

    def edit(self):
        first, _, content = self.backup.split(b"\n", 2)
        self.put(b"%s\n%s+default\nhand.test\n" % (first, content))

    def restore(self):
        self.put(self.backup)

    def remove(self):
        self.path.unlink()

    def saved(self):
        domains = read_list(kept_list(self._directory, "api") or b"", {})
        return {to_text(name).partition(".")[0] for name in domains}


@pytest.fixture
def file(stage, monkeypatch):
    """The API's file, of a server that neither inspects nor saves it by the clock."""
    monkeypatch.setattr(state_watcher, "_INTERVAL_SECONDS", 3600)
    monkeypatch.setattr(domain_lists, "_AGAIN_SECONDS", 3600)
    return ApiFile(stage)


@contextmanager
def _hanging_once(owner, name):
    """Make the first call of a function hang, and do nothing; yield an event for its start."""
    real, begun, released = getattr(owner, name), threading.Event(), threading.Event()

    def hang(*arguments):
        if begun.is_set():
            return real(*arguments)
        begun.set()
        return released.wait(DEADLINE_SECONDS)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, name, hang)
        try:
            yield begun
        finally:
            released.set()


def _during_sync(monkeypatch, file, number, action):
    """Run `action` during one sync of the list or its directory; `number` counts from 0."""
    real, calls = os.fsync, count()

    def fsync(descriptor):
        is_list = os.path.realpath(f"/proc/self/fd/{descriptor}").startswith(str(file.path.parent))
        if is_list and next(calls) == number:
            action()
        real(descriptor)

    monkeypatch.setattr(os, "fsync", fsync)


async def test_a_request_merges_an_edit_first(file):
    async with file.running() as service:
        await service.domains.add(["later.test"], None)
        file.edit()
        await service.domains.remove(["old.test"])
        assert file.saved() == {"hand", "later"}
        assert len(service.domain_lists.lists["api"]) == 2


async def test_a_rewrite_spares_an_edit(file):
    async with file.running() as service:
        saved, config = service.domain_lists.kept_lists, service.publisher.config
        file.edit()
        await saved.keep("api", service.domain_lists.contents["api"], config)
        assert file.saved() == {"old", "hand"}


@pytest.mark.parametrize("change", ["edit", "restore", "remove"])
async def test_a_change_of_the_file_during_an_append(file, monkeypatch, change):
    async with file.running() as service:
        await service.domains.add(["later.test"], None)
        _during_sync(monkeypatch, file, 0, getattr(file, change))
        await service.domains.add(["new.test"], None)
        assert file.saved() - {"hand"} == {"old", "later", "new"}
        assert ("hand" in file.saved()) is (change == "edit")


@pytest.mark.parametrize("number", [0, 1], ids=["before the rename", "after it"])
async def test_an_edit_during_a_rewrite(file, monkeypatch, number):
    async with file.running() as service:
        file.remove()
        _during_sync(monkeypatch, file, number, file.edit)
        await service.domains.add(["new.test"], None)
        assert file.saved() == {"old", "hand", "new"}


async def test_the_remains_of_a_failed_write_are_not_merged(file, monkeypatch):
    async with file.running() as service:
        file.remove()
        _during_sync(monkeypatch, file, 1, Mock(side_effect=OSError(errno.EIO, "I/O error")))
        with pytest.raises(NotSavedError):
            await service.domains.add(["refused.test"], None)
        await service.domains.add(["new.test"], None)
    assert file.saved() == {"old", "new"}


@pytest.mark.parametrize("change", ["edit", "restore"])
async def test_a_stop_finishes_a_merge(file, monkeypatch, change):
    monkeypatch.setattr(state_watcher, "_INTERVAL_SECONDS", 0.01)
    with _hanging_once(domain_lists, "read_list") as begun:
        async with file.running() as service:
            await service.domains.add(["later.test"], None)
            getattr(file, change)()
            await until(begun.is_set, "the merge")
    assert file.saved() - {"hand"} == {"old", "later"}
    assert ("hand" in file.saved()) is (change == "edit")


async def test_a_stop_finishes_a_repair_without_the_damaged_version(file, monkeypatch):
    async with file.running():
        pass
    monkeypatch.setattr(state_watcher, "_INTERVAL_SECONDS", 0.01)
    file.put(file.backup.partition(b"old.test")[0])
    with _hanging_once(domain_lists, "read_list") as begun:
        async with file.running():
            file.edit()
            await until(begun.is_set, "the merge")
    assert file.saved() == {"old", "hand"}


@pytest.mark.parametrize("change", ["restore", "remove"])
async def test_a_stop_finishes_a_rewrite(file, monkeypatch, change):
    monkeypatch.setattr(state_watcher, "_INTERVAL_SECONDS", 0.01)
    monkeypatch.setattr(domain_lists, "_AGAIN_SECONDS", 0.01)
    # The first start compacts the file, so that the second one writes nothing.
    async with file.running():
        pass
    with _hanging_once(ListFiles, "replace") as begun:
        async with file.running() as service:
            await service.domains.add(["later.test"], None)
            getattr(file, change)()
            await until(begun.is_set, "the rewrite")
    assert file.saved() == {"old", "later"}


@pytest.mark.parametrize("change", ["restore", "remove"])
async def test_a_stop_saves_the_list_during_a_slow_reload(file, monkeypatch, change):
    async with file.running() as service:
        await service.domains.add(["later.test"], None)
        monkeypatch.setattr(activation, "find_contents", lambda *_, **__: asyncio.Future())
        reload = asyncio.create_task(service.reload())
        await until(service.domain_lists.changing.locked, "the reload")
        getattr(file, change)()
        if change == "restore":
            # The last inspection finds the change, but times out while it waits for the reload.
            ListFiles(file.path.parents[1]).guard("api").inspect()
            monkeypatch.setattr(state_watcher, "_PATIENCE_SECONDS", 0)
    reload.cancel()
    assert file.saved() == {"old", "later"}


async def test_a_stop_merges_a_restore_that_its_own_write_finds(file, monkeypatch):
    async with file.running() as service:
        await service.domains.add(["later.test"], None)
        file.remove()
        _during_sync(monkeypatch, file, 0, file.restore)
    assert file.saved() == {"old", "later"}
