"""Tests the SQLite file that stores transferred zones."""

import errno
import sqlite3
from contextlib import closing
from pathlib import Path
from shutil import copy

import pytest
from support.machines.failing_stat import failing_stat

from rrdns.features.primaries.store import PrimariesFile

SHOP, BANK = b"\4shop\4test\0", b"\4bank\4test\0"


def test_a_restart_finds_the_zones_and_when_they_were_good(tmp_path: Path) -> None:
    file = PrimariesFile(tmp_path)
    assert file.load() == {}
    file.save({SHOP: (5.0, b"one"), BANK: (6.0, b"two")}, {}, ())
    assert PrimariesFile(tmp_path).load() == {SHOP: (5.0, b"one"), BANK: (6.0, b"two")}
    file.save({SHOP: (7.0, b"new")}, {SHOP: 8.0}, [BANK])
    assert file.load() == {SHOP: (8.0, b"new")}


def test_a_crash_in_the_middle_of_a_write_loses_only_that(tmp_path: Path) -> None:
    file, crashed = PrimariesFile(tmp_path), PrimariesFile(tmp_path / "crashed")
    file.save({SHOP: (5.0, b"one"), BANK: (6.0, b"two" * 10_000)}, {}, ())
    crashed.path.parent.mkdir()
    with closing(sqlite3.connect(file.path)) as database:
        # A tiny page cache forces SQLite to write to disk before the transaction commits.
        database.execute("PRAGMA cache_size = 1")
        database.execute("UPDATE zones SET octets = zeroblob(100000)")
        for each in tmp_path.glob("*.sqlite*"):
            copy(each, crashed.path.parent)
    assert len(list(crashed.path.parent.iterdir())) == 2
    assert crashed.load() == {SHOP: (5.0, b"one"), BANK: (6.0, b"two" * 10_000)}


def test_a_damaged_file_is_set_aside(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    file = PrimariesFile(tmp_path)
    file.path.write_bytes(b"no database at all" * 100)
    assert file.load() == {}
    assert "event=restore_failed" in caplog.text
    file.save({SHOP: (5.0, b"one")}, {}, ())
    assert file.load() == {SHOP: (5.0, b"one")}
    assert "event=file_set_aside" in caplog.text


def test_a_file_of_another_format_is_not_read(tmp_path: Path) -> None:
    file = PrimariesFile(tmp_path)
    file.save({SHOP: (5.0, b"one")}, {}, ())
    octets = bytearray(file.path.read_bytes())
    octets[60:64] = (9).to_bytes(4, "big")
    file.path.write_bytes(octets)
    assert file.load() == {}


def test_an_unwritable_disk_is_reported(tmp_path: Path) -> None:
    with pytest.raises(OSError, match="unable to open"):
        PrimariesFile(tmp_path / "missing").save({SHOP: (5.0, b"one")}, {}, ())


def test_a_file_whose_status_cannot_be_read_is_not_replaced_by_a_new_one(tmp_path: Path) -> None:
    file = PrimariesFile(tmp_path)
    file.save({SHOP: (5.0, b"one")}, {}, ())
    with failing_stat(errno.EIO, file.path):
        file.save({BANK: (6.0, b"two")}, {}, ())
    assert set(PrimariesFile(tmp_path).load()) == {SHOP, BANK}
