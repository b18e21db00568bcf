"""Tests that the list of signed zones is saved, and that a damaged file is not overwritten."""

from pathlib import Path

import pytest

from rrdns.features.dnssec.store import SignedFile
from rrdns.model.names import from_text

ZONE = from_text("example.com.")


def test_signed_zones_are_remembered(tmp_path: Path) -> None:
    file = SignedFile(tmp_path)
    assert file.load() == frozenset()
    file.save(frozenset({ZONE, "default"}))
    assert file.load() == {ZONE, "default"}


def test_a_damaged_file_is_not_overwritten(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    file = SignedFile(tmp_path)
    file.path.write_text("{")
    assert file.load() == frozenset()
    assert "event=signed_zones_unreadable" in caplog.text
    with pytest.raises(OSError, match="cannot read"):
        file.save(frozenset({ZONE}))
    assert file.path.read_text() == "{"
