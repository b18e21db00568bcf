"""Tests that the list of signed zones is saved, and that a damaged file is not overwritten."""

from pathlib import Path

import pytest

from rrdns.features.dnssec.signed_zone_list import Memory
from rrdns.features.dnssec.store import SignedFile
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


def test_signed_zones_are_remembered(tmp_path: Path) -> None:
    file = SignedFile(tmp_path)
    assert file.load() == Memory()
    memory = Memory(frozenset({ZONE, "default"}), frozenset({"new"}), {ZONE: 5})
    file.save(memory)
    assert file.load() == memory


def test_the_file_of_an_earlier_release_is_read(tmp_path: Path) -> None:
    file = SignedFile(tmp_path)
    file.path.write_text('{"format": 1, "signed": ["example.com"]}')
    assert file.load() == Memory(frozenset({ZONE}))


def test_a_damaged_file_is_not_overwritten(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    file = SignedFile(tmp_path)
    file.path.write_text("{")
    assert file.load() == Memory()
    assert "event=signed_zones_unreadable" in caplog.text
    with pytest.raises(OSError, match="cannot read"):
        file.save(Memory(frozenset({ZONE})))
    assert file.path.read_text() == "{"
