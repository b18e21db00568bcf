"""Tests reading and writing JSON state files with a format version."""

import pytest

from rrdns.store.json_files import read_json, restored, write_json


def test_a_document_is_read_as_it_was_written(tmp_path, caplog):
    path = tmp_path / "a.json"
    assert restored(path, dict) is None
    write_json(path, {"a": 1})
    assert path.read_text() == '{"format": 1, "a": 1}'
    assert restored(path, dict) == {"a": 1}
    assert not caplog.messages


@pytest.mark.parametrize(
    "text", ["", "[]", "5", "null", "{}", '{"format": 2}', '{"format": 1}', "[" * 100_000, "\xff"]
)
def test_a_broken_one_is_logged_and_left_alone(tmp_path, caplog, text):
    path = tmp_path / "a.json"
    path.write_text(text, "latin-1")
    assert restored(path, lambda found: found["a"]) is None
    assert caplog.text.count(f"event=restore_failed file={path}: ") == 1
    with pytest.raises(ValueError, match="Error: "):
        read_json(path, lambda found: found["a"])
    assert path.exists()


def test_one_that_cannot_be_read_is_logged(tmp_path, caplog):
    assert restored(tmp_path, dict) is None
    assert "event=restore_failed" in caplog.text
