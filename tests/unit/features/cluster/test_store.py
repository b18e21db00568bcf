from pathlib import Path

import pytest

from rrdns.features.cluster.override_records import Record
from rrdns.features.cluster.store import NOTHING, SavedOverrides, SharedOverridesFile
from rrdns.model.targets import Verdict

KEPT = SavedOverrides(
    {("server1", None): Record(None, 5.0, "ns1")},
    {("server1", None): Record(Verdict.DOWN, 4.0, "ns2", "disks", 1.0, 60.0)},
    {("server1", None): 7},
)


def test_overrides_survive(tmp_path: Path) -> None:
    file = SharedOverridesFile(tmp_path)
    assert file.load() == NOTHING
    file.save(KEPT)
    assert SharedOverridesFile(tmp_path).load() == KEPT


def test_a_file_of_an_earlier_version_is_read(tmp_path: Path) -> None:
    (tmp_path / "orders.json").write_text('{"format": 1, "known": {}, "synced": {}}')
    assert SharedOverridesFile(tmp_path).load() == NOTHING


@pytest.mark.parametrize("content", ["", "[]", '{"format": 2}', '{"format": 1, "known": 3}'])
def test_a_broken_file_is_logged_and_ignored(
    tmp_path: Path, content: str, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "orders.json").write_text(content)
    assert SharedOverridesFile(tmp_path).load() == NOTHING
    assert "event=restore_failed" in caplog.text
