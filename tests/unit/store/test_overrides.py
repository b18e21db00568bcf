import json
import logging
from pathlib import Path
from typing import Any

import pytest

from rrdns.model.targets import Override, Verdict
from rrdns.selection.select import Overrides
from rrdns.store.overrides import OverrideFile

NOW = 1_764_000_000.0
OVERRIDES: Overrides = {
    ("server1", None): Override(Verdict.DOWN, NOW - 60.5, NOW + 7200, "new disks: grün"),
    ("mx4.example.com", "address"): Override(Verdict.UP, NOW),
}
ENTRY: dict[str, Any] = {
    "node": "server1",
    "role": None,
    "state": "down",
    "since": NOW,
    "until": None,
    "reason": "",
}


def test_overrides_are_read_as_they_were_written(tmp_path: Path) -> None:
    file = OverrideFile(tmp_path)
    assert file.load() == {}
    file.save(OVERRIDES)
    assert OverrideFile(tmp_path).load() == OVERRIDES
    # Loading returns expired overrides too; the caller decides which ones still apply.
    assert file.load() == OVERRIDES
    file.save({})
    assert file.load() == {}
    assert [path.name for path in tmp_path.iterdir()] == ["overrides.json"]


def document(**changes: Any) -> bytes:
    return json.dumps({"format": 1, "overrides": [{**ENTRY, **changes}]}).encode()


def test_the_entry_that_bad_ones_are_made_of_is_good(tmp_path: Path) -> None:
    (tmp_path / "overrides.json").write_bytes(document())
    assert set(OverrideFile(tmp_path).load()) == {("server1", None)}


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\0" * 512,
        b"\xff\xfe",
        b"[]",
        b"{}",
        b"5",
        b"null",
        b"[" * 100_000,
        b'{"format": 2, "overrides": []}',
        b'{"format": 1, "overrides": [], "more": 1}',
        b'{"format": 1, "overrides": 5}',
        b'{"format": 1, "overrides": [5]}',
        b'{"format": 1, "targets": []}',
        document()[:-7],
        document(state="unknown"),
        document(state="odd"),
        document(node=5),
        document(role=False),
        document(reason=None),
        document(since=None),
        document(since="now"),
        document(since=True),
        document(since=-1),
        document(since=float("nan")),
        document(until=float("inf")),
        document(until=1e300),
        document(more=1),
        b" " * (16 * 1024 * 1024 + 1),
    ],
)
def test_a_torn_or_foreign_file_is_logged_and_not_overwritten(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, content: bytes
) -> None:
    path = tmp_path / "overrides.json"
    path.write_bytes(content)
    assert OverrideFile(tmp_path).load() == {}
    (record,) = caplog.records
    assert record.levelno == logging.ERROR
    assert str(path) in record.getMessage()
    with pytest.raises(OSError, match="cannot read"):
        OverrideFile(tmp_path).save(OVERRIDES)
    assert path.read_bytes() == content
    path.unlink()
    assert OverrideFile(tmp_path).load() == {}
    OverrideFile(tmp_path).save(OVERRIDES)
    assert OverrideFile(tmp_path).load() == OVERRIDES
