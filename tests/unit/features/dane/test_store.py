"""Tests the state file that stores when each TLSA record was first published."""

from pathlib import Path

import pytest

from rrdns.features.dane.store import TlsaFile
from rrdns.model.names import from_text


def test_times_are_kept_and_a_damaged_file_is_ignored(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    file = TlsaFile(tmp_path)
    assert file.load() is None
    times = {(from_text("mx1.example.com."), b"\3\1\1x"): 1.5}
    file.save(times)
    assert file.load() == times
    for text in ("{", '{"format": 2}', "[]"):
        (tmp_path / "tlsa.json").write_text(text)
        assert file.load() is None
    assert caplog.text.count("event=restore_failed") == 3
