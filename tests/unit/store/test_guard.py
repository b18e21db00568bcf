"""Tests the guard of a state file: error reports, protection from overwriting, and callbacks."""

import errno
import json
import sys
from contextlib import contextmanager, suppress
from functools import partial
from itertools import count
from pathlib import Path
from unittest.mock import Mock

import pytest

from rrdns.store.guard import UnreadableFileError, guard, problems_in
from rrdns.store.json_files import restored, write_json
from rrdns.store.lists import API, ListFiles
from rrdns.store.serials import SerialFile, Serials
from rrdns.store.state_directory import is_unprepared_default, write_error


def problems(directory):
    return [(each.file, each.problem) for each in problems_in(directory)]


def test_a_damaged_file_is_reported_until_its_copy_is_removed(tmp_path):
    path = tmp_path / "a.json"
    path.write_text("damaged")
    assert restored(path, dict) is None
    assert problems(tmp_path) == [("a.json", "unreadable")]
    write_json(path, {"a": 1})
    assert problems(tmp_path) == [("a.json", "set_aside")]
    (copy,) = tmp_path.glob("a.json.bad-*")
    assert copy.read_text() == "damaged"
    copy.unlink()
    guard(path).inspect()
    assert problems(tmp_path) == []


def test_a_damaged_file_that_was_never_loaded_is_preserved(tmp_path):
    (tmp_path / "a.json").write_text("damaged")
    write_json(tmp_path / "a.json", {})
    assert [copy.read_text() for copy in tmp_path.glob("a.json.bad-*")] == ["damaged"]


def test_a_file_that_cannot_be_renamed_is_not_overwritten(tmp_path, monkeypatch):
    def refuse(*_):
        raise OSError(errno.EROFS, "Read-only file system")

    path = tmp_path / "a.json"
    path.write_text("damaged")
    restored(path, dict)
    monkeypatch.setattr(Path, "rename", refuse)
    with pytest.raises(UnreadableFileError):
        write_json(path, {})
    assert path.read_text() == "damaged"


def test_a_dangling_link_is_not_a_missing_file(tmp_path):
    path = tmp_path / "a.json"
    path.symlink_to(tmp_path / "unmounted/a.json")
    guard(path).load(lambda: json.loads(path.read_text()), at_stake="all")
    assert problems(tmp_path) == [("a.json", "unreadable")]


@pytest.mark.parametrize(
    ("change", "rewrites"),
    [(Path.touch, 0), (Path.unlink, 1), (lambda path: path.write_text(""), 1)],
    ids=["touched", "removed", "emptied"],
)
async def test_the_owner_rewrites_a_lost_file_once(tmp_path, change, rewrites):
    path, calls = tmp_path / "a.json", []
    restored(path, dict)
    write_json(path, {})
    guard(path).rewrite = lambda: calls.append(path)
    change(path)
    for _ in range(2):
        guard(path).inspect()
        await guard(path).follow_up()
    assert len(calls) == rewrites


@pytest.mark.parametrize(("tail", "is_damaged"), [(b'{"zon', False), (b"\0\0\0\n", True)])
def test_the_serials_are_used_without_a_damaged_log(tmp_path, tail, is_damaged):
    file = SerialFile(tmp_path)
    file.save(Serials(catalog=(7, 1)))
    assert file.append(Serials(catalog=(8, 1)), (), ())
    with (tmp_path / "serials.log").open("ab") as log:
        log.write(tail)
    serials = SerialFile(tmp_path).load()
    assert (serials.catalog[0], serials.is_copy) == ((7, True) if is_damaged else (8, False))
    assert problems(tmp_path) == [("serials.log", "unreadable")] * is_damaged


def test_the_default_directory_of_another_user_is_not_taken_for_empty(tmp_path, monkeypatch):
    def refuse(*_):
        raise PermissionError(errno.EACCES, "Permission denied")

    (tmp_path / "overrides.json").touch()
    monkeypatch.setattr("rrdns.store.state_directory.DEFAULT_STATE_DIRECTORY", str(tmp_path))
    monkeypatch.setattr(Path, "write_bytes", refuse)
    assert not is_unprepared_default(tmp_path, write_error(tmp_path))


def appear_late(path):
    assert restored(path, dict) is None
    with pytest.raises(FileNotFoundError):
        write_json(path, {})
    path.parent.mkdir()
    path.write_text('{"format": 1, "old": 1}')


def test_a_file_that_appears_late_is_set_aside_before_the_first_write(tmp_path):
    appear_late(path := tmp_path / "state/a.json")
    write_json(path, {})
    write_json(path, {})
    assert [restored(copy, dict) for copy in path.parent.glob("*.bad-*")] == [{"old": 1}]
    assert problems(path.parent) == [("a.json", "set_aside")]


async def test_a_file_that_appears_late_is_not_written_until_its_owner_has_read_it(tmp_path):
    async def reread():
        write_json(path, {**restored(path, dict), "new": 2})

    appear_late(path := tmp_path / "state/a.json")
    guard(path).reread = reread
    with pytest.raises(UnreadableFileError):
        write_json(path, {"new": 2})
    await guard(path).follow_up()
    assert restored(path, dict) == {"old": 1, "new": 2}


@contextmanager
def before_system_call(number, action):
    """Run `action` before a system call of the block; the first one has the number 0."""
    calls = count()

    def on_call(_frame, event, function):
        is_system_call = event == "c_call" and function.__module__ in ("posix", "io", "_io")
        if is_system_call and next(calls) == number:
            action()

    sys.setprofile(on_call)
    try:
        yield
    finally:
        sys.setprofile(None)


def mount(late, state):
    state.unlink(missing_ok=True)
    late.rename(state)


def json_writer(state):
    restored(state / "a.json", dict)
    return lambda text: write_json(state / "a.json", {"a": text})


def list_writer(state):
    def write(text):
        if not files.append(API, line := f"{text}\n".encode()):
            files.replace(API, [line])

    files = ListFiles(state)
    files.read(API)
    files.guard(API).reread = object()
    return write


@pytest.mark.parametrize("writer", [json_writer, list_writer])
@pytest.mark.parametrize("obstruct", [Path.touch, lambda _: None], ids=["file", "missing"])
def test_a_directory_that_appears_during_a_write_loses_nothing(tmp_path, obstruct, writer):
    for number in count():
        state, late = tmp_path / f"state{number}", tmp_path / f"late{number}"
        late.mkdir()
        writer(late)("saved")
        obstruct(state)
        write = writer(state)
        with before_system_call(number, partial(mount, late, state)), suppress(OSError):
            write("first")
        if late.exists():
            break
        with suppress(UnreadableFileError):
            write("second")
        contents = [path.read_text() for path in state.rglob("*") if path.is_file()]
        assert any("saved" in each for each in contents), number
    assert number > 0


def test_a_file_is_not_set_aside_because_its_library_cannot_be_imported(tmp_path):
    path = tmp_path / "zones.sqlite"
    path.write_text("intact")
    read = Mock(side_effect=ImportError("No module named '_sqlite3'"))
    assert guard(path).load(read) is None
    guard(path).inspect()
    assert [*tmp_path.iterdir()] == [path]
    assert problems(tmp_path) == [("zones.sqlite", "unreadable")]
    read.side_effect = None
    guard(path).inspect()
    assert problems(tmp_path) == []
