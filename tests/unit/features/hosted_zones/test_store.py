"""Tests the SQLite cache of parsed zone files."""

import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from rrdns.features.hosted_zones.store import CachedZone, ZoneCacheFile

SHOP = CachedZone("zones/shop.zone", b"\4shop\4test\0", b"octets", b"digest", "1 2 3 /shop", "")
BANK = SHOP._replace(file="zones/bank.zone", apex=b"\4bank\4test\0", warnings="[]")


def test_saved_zones_are_loaded_again(tmp_path: Path) -> None:
    file = ZoneCacheFile(tmp_path)
    assert file.load() == ("", [])
    file.save("one", [SHOP, BANK], None)
    about, zones = file.load()
    assert (about, sorted(zones)) == ("one", [BANK, SHOP])
    changed = SHOP._replace(octets=b"new")
    file.save("two", [changed], [SHOP.file, BANK.file])
    assert file.load() == ("two", [changed])
    file.save("three", [BANK], None)
    assert file.load() == ("three", [BANK])


def test_a_damaged_file_is_as_none(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    file = ZoneCacheFile(tmp_path)
    file.path.write_bytes(b"no database at all" * 100)
    assert file.load() == ("", [])
    assert "event=restore_failed" in caplog.text
    file.save("one", [SHOP], None)
    (copy,) = tmp_path.glob("*.bad-*")
    assert copy.read_bytes() == b"no database at all" * 100
    assert file.load() == ("one", [SHOP])


def test_one_damaged_zone_makes_all_doubtful(tmp_path: Path) -> None:
    file = ZoneCacheFile(tmp_path)
    file.save("one", [SHOP, BANK], None)
    with closing(sqlite3.connect(file.path)) as database, database:
        database.execute("UPDATE zones SET octets = x'00' WHERE file = ?", (SHOP.file,))
    assert file.load() == ("", [])


def test_another_format_is_not_read(tmp_path: Path) -> None:
    file = ZoneCacheFile(tmp_path)
    file.save("one", [SHOP], None)
    with closing(sqlite3.connect(file.path)) as database, database:
        database.execute("PRAGMA user_version = 99")
    assert file.load() == ("", [])


def test_an_unwritable_disk_is_reported(tmp_path: Path) -> None:
    with pytest.raises(OSError, match="unable to open"):
        ZoneCacheFile(tmp_path / "missing").save("one", [SHOP], None)
