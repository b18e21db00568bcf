"""Tests which file changes make the watcher reload the configuration, and which do not."""

import asyncio
import os
import shutil
import threading
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import watchfiles
from support.machines.files import rewrite
from support.waiting import until

from rrdns.config.files import reading, watch
from rrdns.config.files.reading import Stamp, read_together, stamp
from rrdns.config.files.watch import Watcher, WatchPaths

DEADLINE_SECONDS = 60.0


class Stage:
    """A directory of watched files, with a fake reload function that records their contents."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.main = directory / "rrdns.yaml"
        self.domains = directory / "domains.txt"
        self.main.write_text("one")
        self.domains.write_text("one")
        self.read: list[tuple[str | None, ...]] = []
        self.good = True
        self.reloaded = asyncio.Event()
        self.changed: Sequence[str] = ()
        self.active_stamps = self.stamps()

    def stamps(self) -> dict[str, Stamp | None]:
        return {str(path): stamp(path) for path in (self.main, self.domains)}

    async def reload(self, changed: Sequence[str]) -> bool:
        self.changed = changed
        stamps = self.stamps()
        self.read.append(
            tuple(p.read_text() if p.exists() else None for p in (self.main, self.domains))
        )
        if self.good:
            self.active_stamps = stamps
        self.reloaded.set()
        return self.good

    async def next(self) -> tuple[str | None, ...]:
        """Wait for the next reload, and return the file contents that it read."""
        async with asyncio.timeout(DEADLINE_SECONDS):
            await self.reloaded.wait()
        self.reloaded.clear()
        return self.read[-1]


@asynccontextmanager
async def watched(stage: Stage) -> AsyncIterator[Stage]:
    """Run the watcher on the test's files for the duration of the `async with` block."""
    task = asyncio.create_task(Watcher(lambda: stage.active_stamps, stage.reload).run())
    try:
        yield stage
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


@pytest.fixture(autouse=True)
def _short_rest(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watch, "REST_SECONDS", 0.2)


async def test_of_many_files_the_first_are_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(watch, "_MAX_LOGGED_FILES", 1)
    stage = Stage(tmp_path)
    stage.main.write_text("two, longer")
    stage.domains.write_text("two, longer")
    with caplog.at_level("INFO"):
        async with watched(stage):
            await stage.next()
    assert f"event=watch_changed files={stage.main} more=1" in caplog.messages


async def test_a_change_of_either_file_is_seen(tmp_path: Path) -> None:

    async with watched(Stage(tmp_path)) as stage:
        stage.main.write_text("two, longer")
        assert await stage.next() == ("two, longer", "one")
        stage.domains.write_text("three, longer")
        assert await stage.next() == ("two, longer", "three, longer")
        assert stage.changed == [str(stage.domains)]
    assert len(stage.read) == 2


async def test_only_new_content_counts_if_size_and_date_stay(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    read = read_together(list(stage.active_stamps))
    stage.active_stamps = {path: at for path, (at, _) in read.items()}
    rewrite(stage.main, "one")
    rewrite(stage.domains, "two")
    async with watched(stage):
        assert await stage.next() == ("one", "two")
    assert stage.changed == [str(stage.domains)]


async def test_a_touched_file_is_read_only_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage, read_file = Stage(tmp_path), Mock(wraps=reading.read_file)
    known = {path: at for path, (at, _) in read_together(list(stage.active_stamps)).items()}
    watcher = Watcher(lambda: known, stage.reload)
    monkeypatch.setattr(reading, "read_file", read_file)
    rewrite(stage.domains, "one")
    for _ in range(3):
        await watcher._reload_if_changed()
    assert (read_file.call_count, stage.read) == (1, [])
    rewrite(stage.domains, "two")
    await watcher._reload_if_changed()
    assert stage.read == [("one", "two")]


async def test_a_file_put_in_the_place_of_another_is_seen(tmp_path: Path) -> None:
    async with watched(Stage(tmp_path)) as stage:
        for text in ("two", "six"):
            fresh = tmp_path / "rrdns.yaml.new"
            fresh.write_text(text)
            fresh.replace(stage.main)
            assert (await stage.next())[0] == text


async def test_a_link_turned_to_another_directory_is_seen(tmp_path: Path) -> None:
    for release in ("first", "second"):
        (tmp_path / release).mkdir()
        (tmp_path / release / "rrdns.yaml").write_text(release)

    async with watched(Stage(tmp_path)) as stage:
        (tmp_path / "current").symlink_to("first")
        stage.main.unlink()
        stage.main.symlink_to("current/rrdns.yaml")
        assert (await stage.next())[0] == "first"
        (tmp_path / "new").symlink_to("second")
        (tmp_path / "new").replace(tmp_path / "current")
        assert (await stage.next())[0] == "second"


async def test_a_file_is_left_alone_while_it_is_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    looked: list[Path] = []

    def stamps_that_grow(path: str, *_: object) -> Stamp | None:
        current = stamp(path)
        if Path(path).name == "domains.txt" and current is not None and current.octets > 3:
            looked.append(Path(path))
            # Simulate a file that is still being written: it grows on each of the first three
            # checks.
            with Path(path).open("a") as file:
                file.write("." if len(looked) < 4 else "")
        return current

    monkeypatch.setattr(watch, "restamp", stamps_that_grow)

    async with watched(Stage(tmp_path)) as stage:
        stage.domains.write_text("half")
        assert await stage.next() == ("one", "half...")
    assert len(stage.read) == 1


async def test_changes_before_the_watch_began_are_detected(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    stage.main.write_text("changed early")
    async with watched(stage):
        assert await stage.next() == ("changed early", "one")
    assert len(stage.read) == 1


async def test_other_files_make_no_reload(tmp_path: Path) -> None:

    async with watched(Stage(tmp_path)) as stage:
        (tmp_path / "notes.txt").write_text("nothing to do with it")
        stage.main.touch()
        # The only reload is for the touched file: writing the unrelated notes.txt caused none.
        assert await stage.next() == ("one", "one")
    assert len(stage.read) == 1


async def test_after_a_refused_reload_a_new_file_is_a_reason_to_try_again(tmp_path: Path) -> None:
    async with watched(Stage(tmp_path)) as stage:
        stage.good = False
        stage.main.write_text("names more.txt")
        await stage.next()
        (tmp_path / "more.txt").write_text("here it is")
        stage.good = True
        assert (await stage.next())[0] == "names more.txt"


async def test_a_file_that_is_gone_is_a_change_and_comes_back(tmp_path: Path) -> None:
    async with watched(Stage(tmp_path)) as stage:
        stage.good = False
        stage.domains.unlink()
        assert await stage.next() == ("one", None)
        stage.good = True
        stage.domains.write_text("again")
        assert await stage.next() == ("one", "again")


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (OSError(28, "no more watches"), "[Errno 28] no more watches"),
        # watchfiles raises this error when no inotify instances are left.
        (RuntimeError("Too many open files"), "Too many open files"),
        (ExceptionGroup("in a task", [RuntimeError("no\ntext")]), "no text"),
        (KeyError(), "KeyError()"),
    ],
)
async def test_a_failed_watch_is_reported_once_and_files_are_still_followed(
    error: Exception,
    reason: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(watch, "_RETRY_SECONDS", 0.05)
    monkeypatch.setattr(watch, "_MAX_REST_SECONDS", 0.05)

    async def fails(*_paths: object, **_options: object) -> AsyncIterator[Any]:
        raise error
        yield

    monkeypatch.setattr(watchfiles, "awatch", fails)
    async with watched(Stage(tmp_path)) as stage:
        for text in ("two, longer", "three, longer"):
            stage.main.write_text(text)
            assert (await stage.next())[0] == text
    lines = [line for line in caplog.messages if "event=watch_failed" in line]
    assert lines == [
        f"event=watch_failed: {reason}; watching the configuration files will be retried soon"
    ]


async def test_a_reload_that_fails_does_not_end_the_watch(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "_RETRY_SECONDS", 0.05)
    monkeypatch.setattr(watch, "_MAX_REST_SECONDS", 0.05)
    stage = Stage(tmp_path)
    reload, errors = stage.reload, [RuntimeError("something new")]

    async def fails_once(changed: Sequence[str]) -> bool:
        if errors:
            raise errors.pop()
        return await reload(changed)

    monkeypatch.setattr(stage, "reload", fails_once)
    async with watched(stage):
        stage.main.write_text("two, longer")
        assert (await stage.next())[0] == "two, longer"


async def test_a_name_that_is_not_utf_8_does_not_end_the_watch(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "_RETRY_SECONDS", 0.05)
    monkeypatch.setattr(watch, "_MAX_REST_SECONDS", 0.05)
    async with watched(Stage(tmp_path)) as stage:
        stage.main.write_text("two, longer")
        await stage.next()
        (tmp_path / os.fsdecode(b"B\xfccher.txt")).write_text("notes")
        stage.main.write_text("three, longer")
        assert (await stage.next())[0] == "three, longer"


async def test_a_directory_whose_name_is_not_utf_8_is_looked_at(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "_WAKE_MILLISECONDS", 50)
    monkeypatch.setattr(watch, "_MAX_REST_SECONDS", 0.05)
    directory = tmp_path / os.fsdecode(b"K\xfcche")
    directory.mkdir()
    async with watched(Stage(directory)) as stage:
        stage.main.write_text("two, longer")
        assert (await stage.next())[0] == "two, longer"


async def test_a_recreated_directory_is_watched_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Disable polling, so that only an inotify event can reveal the last change.
    monkeypatch.setattr(watch, "_MAX_REST_SECONDS", 1000.0)
    monkeypatch.setattr(watch, "_REST_FACTOR", 1e9)
    start_inotify = Mock(wraps=watchfiles.main.RustNotify)
    monkeypatch.setattr(watchfiles.main, "RustNotify", start_inotify)
    (tmp_path / "here").mkdir()
    async with watched(Stage(tmp_path / "here")) as stage:
        stage.main.write_text("two, longer")
        await stage.next()
        shutil.rmtree(stage.directory)
        stage.directory.mkdir()
        for text in ("three, longer", "four, longer"):
            stage.main.write_text(text)
            while (await stage.next())[0] != text:
                pass
            # Only polling would find a change just before the new watch begins.
            await until(lambda: start_inotify.call_count >= 2, "the second watch")


def test_an_event_is_about_the_files_that_it_names(tmp_path: Path) -> None:
    zones, other = tmp_path / "zones", tmp_path / "other"
    for directory in (zones, other):
        directory.mkdir()
    for file in (zones / "a.zone", zones / "b.zone", other / "c"):
        file.write_text("")
    (zones / "link.zone").symlink_to(other / "c")
    pattern = str(zones / "*.zone")
    names = [pattern, *map(str, sorted(zones.iterdir()))]
    files = {name: stamp(name) for name in names}
    places = WatchPaths.of(files)
    assert list(places.directories) == [str(other), str(zones)]

    def concerned(*paths: Path) -> set[str] | None:
        affected = places.concerned(files, map(str, paths))
        return None if affected is None else {Path(name).name for name in affected}

    assert concerned(zones / "a.zone") == {"a.zone"}
    assert concerned(zones / "new.zone", zones / ".a.zone.tmp") == {"*.zone"}
    assert concerned(zones / "notes.txt") == set()
    # An event on any of these paths may affect every file: a symlink's target, a path in an
    # unwatched directory, a directory that contains watched files, and an unknown symlink.
    (zones / "way").symlink_to(other)
    for path in (other / "c", tmp_path / "x", zones, zones / "way"):
        assert concerned(path) is None


async def test_a_change_of_permissions_is_seen(tmp_path: Path) -> None:
    async with watched(Stage(tmp_path)) as stage:
        stage.domains.chmod(0o604)
        await stage.next()
        assert stage.changed == [str(stage.domains)]


async def test_a_refused_reload_is_tried_again_without_an_event(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch, "_RETRY_REFUSED_SECONDS", 0.0)
    monkeypatch.setattr(watch, "_WAKE_MILLISECONDS", 50)
    monkeypatch.setattr(watch, "_MAX_REST_SECONDS", 0.05)
    stage = Stage(tmp_path)
    stage.good = False
    stage.main.write_text("names a file in another directory")
    async with watched(stage):
        await stage.next()
        stage.good = True
        await stage.next()
    assert stage.active_stamps == stage.stamps()


async def test_a_stopped_watcher_leaves_no_task_that_could_fail_unhandled() -> None:
    has_begun, is_over = threading.Event(), threading.Event()

    def hangs() -> None:
        has_begun.set()
        is_over.wait(DEADLINE_SECONDS)
        raise OSError("the disk is gone")

    before = asyncio.all_tasks()
    watching = asyncio.create_task(Watcher._in_thread(hangs))
    await asyncio.to_thread(has_begun.wait, DEADLINE_SECONDS)
    watching.cancel()
    await asyncio.wait([watching])
    left = asyncio.all_tasks() - before
    is_over.set()
    assert left == set()
