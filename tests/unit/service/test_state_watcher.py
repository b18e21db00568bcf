"""Tests that the state files are inspected once more when the server stops."""

from contextlib import AsyncExitStack
from types import SimpleNamespace

from support.waiting import DEADLINE_SECONDS

from rrdns.service import state_watcher
from rrdns.store.guard import guard, release


async def test_a_file_that_is_restored_just_before_the_stop_is_read(tmp_path, monkeypatch):
    monkeypatch.setattr(state_watcher, "_INTERVAL_SECONDS", DEADLINE_SECONDS)
    file, contents = tmp_path / "list", []

    async def read():
        contents.append(guard(file).load(file.read_text))

    file.write_text("current")
    guard(file).reread = read
    await read()
    directory = SimpleNamespace(directory=tmp_path, inspect=lambda: None)
    async with AsyncExitStack() as stack:
        stack.callback(release, tmp_path)
        await state_watcher.StateWatcher(directory).start(stack)
        file.write_text("from a backup")
        assert contents == ["current"]
    assert contents == ["current", "from a backup"]
