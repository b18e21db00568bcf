"""No input file is read beyond the size limit."""

import os

import pytest

from rrdns.config.files import reading

TOO_LARGE = "it exceeds the size limit of 128 MiB"


def test_a_large_file_is_refused_by_its_size(tmp_path):
    path = tmp_path / "dump"
    path.touch()
    os.truncate(path, (128 << 20) + 1)
    assert reading.read_file(str(path)).failure == TOO_LARGE
    with pytest.raises(OSError, match=TOO_LARGE):
        reading.read_text(path)


def test_an_endless_file_is_refused(monkeypatch):
    monkeypatch.setattr(reading, "MAX_FILE_BYTES", 1 << 20)
    ((_, file),) = reading.read_together(["/dev/zero"]).values()
    assert file.failure == "it exceeds the size limit of 1 MiB"
