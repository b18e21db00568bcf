"""Tests reading files singly and in batches, and the metadata that shows their changes."""

import os
from pathlib import Path

import pytest

from rrdns.config.files import reading
from rrdns.config.files.reading import Reader, find, stamp


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    for name in ("a.zone", "b.zone", ".hidden.zone", "c.txt"):
        (tmp_path / name).write_text(name)
    (tmp_path / "d.zone").mkdir()
    (tmp_path / "d.zone" / "e.zone").write_text("e")
    return tmp_path


@pytest.mark.parametrize(
    ("pattern", "names"),
    [
        ("*.zone", ["a.zone", "b.zone"]),
        (".*.zone", [".hidden.zone"]),
        ("c.txt", ["c.txt"]),
        ("none/*.zone", []),
        ("d.zon?/*.zone", ["e.zone"]),
    ],
)
def test_a_pattern_finds_files(directory: Path, pattern: str, names: list[str]) -> None:
    assert [Path(name).name for name in find(f"{directory}/{pattern}")] == names


def test_a_directory_that_cannot_be_read_is_not_empty(tmp_path: Path) -> None:
    loop = tmp_path / "loop"
    loop.symlink_to(loop)
    with pytest.raises(OSError, match="symbolic links"):
        find(f"{loop}/*")
    assert stamp(f"{loop}/*") == stamp(f"{tmp_path}/nothing/*")


def test_files_that_were_read_ahead_are_at_hand(
    directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reading, "_SMALL_BYTES", 10)
    small, large, missing = (str(directory / name) for name in ("a.zone", "large", "none"))
    Path(large).write_text("x" * 11)
    reader = Reader()
    reader.read_ahead([small, large, missing])
    Path(small).write_text("changed")
    at, file = reader.read(small)
    assert (file.data, at) != (b"changed", stamp(small))
    assert reader.read(small)[1].data == b"changed"
    assert reader.read(large) == (stamp(large), reading.read_file(large))
    assert reader.read(missing)[1].failure == "No such file or directory"
    assert reader.stamps([small, missing]) == [stamp(small), None]
    reader.close()


def test_files_are_read_alike_together_and_singly(directory: Path) -> None:
    texts = {
        "empty": b"",
        "large": b"x" * ((1 << 16) + 1),
        "largest": b"x" * (1 << 16),
        "utf-8": b"\xef\xbb\xbfwww",
        "utf-16": "www".encode("utf-16"),
        "\u00fc": b"a\0b",
        "\udcff": b"its name is no UTF-8",
    }
    for name, text in texts.items():
        (directory / name).write_bytes(text)
    (directory / "link").symlink_to("a.zone")
    (directory / "lost").symlink_to("nothing")
    paths = [*map(str, directory.iterdir()), str(directory / "none"), f"{directory}/a.zone\0"]
    together = reading.read_together(paths)
    assert together == {path: (stamp(path), reading.read_file(path)) for path in together}
    assert set(paths) - together.keys() == {str(directory / "large")}


def test_a_path_that_is_not_a_regular_file(directory: Path) -> None:
    reader = Reader()
    folder = str(directory / "d.zone")
    assert reader.read(folder) == (stamp(folder), reading.read_file(folder))
    # Files in /proc and pipes report a size that does not match their content.
    assert reader.read("/proc/self/comm")[1].data == Path("/proc/self/comm").read_bytes()
    out, into = os.pipe()
    os.write(into, b"www A 192.0.2.1\n")
    os.close(into)
    assert reader.read(f"/dev/fd/{out}")[1].data == b"www A 192.0.2.1\n"
    os.close(out)
    reader.close()


def test_a_hanging_read_times_out(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reading, "_SECONDS", 0.05)
    monkeypatch.setattr(reading, "_FIND_SECONDS", 0.05)
    pipe = str(directory / "pipe")
    os.mkfifo(pipe)
    reader = Reader()
    reader.read_ahead([pipe])
    assert reader.read(pipe)[1].failure == "reading timed out after 0.05 s"
    monkeypatch.setattr(reading, "stamp", lambda _: Path(pipe).read_bytes())
    monkeypatch.setattr(reading, "find", lambda _: Path(pipe).read_bytes())
    assert reader.stamps([pipe]) == [None]
    with pytest.raises(TimeoutError):
        reader.find(pipe)
    reader.close()


def test_a_directory_whose_files_hang_is_given_up(
    directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reading, "_SECONDS", 0.05)
    pipes = [str(directory / f"pipe{number}") for number in range(7)]
    for pipe in pipes:
        os.mkfifo(pipe)
    reader = Reader()
    failures = [reader.read(pipe)[1].failure for pipe in pipes]
    given_up = "skipped, because reading other files in the same directory timed out"
    assert failures == ["reading timed out after 0.05 s"] * 5 + [given_up] * 2
    # Batch reading also skips the files of a directory in which too many reads timed out.
    reader.read_ahead([str(directory / "a.zone")])
    assert reader.read(str(directory / "a.zone"))[1].failure == given_up
    reader.close()
