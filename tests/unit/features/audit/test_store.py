import json
from pathlib import Path

import pytest

from rrdns.features.audit.report import AuditReport
from rrdns.features.audit.store import AuditFile

REPORT = AuditReport(1.0, 2.0, 10, 1, {"gone": 1}, [{"domain": "a.test", "findings": []}])


def test_the_last_audit_survives(tmp_path: Path) -> None:
    file = AuditFile(tmp_path)
    assert file.load() is None
    file.save(REPORT)
    assert AuditFile(tmp_path).load() == REPORT


@pytest.mark.parametrize("content", ["", "[]", "{}", '{"format": 2}', '{"format": 1, "odd": 2}'])
def test_a_broken_file_is_reported_and_left_out(
    tmp_path: Path, content: str, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "audit.json").write_text(content)
    assert AuditFile(tmp_path).load() is None
    assert "event=restore_failed" in caplog.text


def test_all_counts_are_saved_and_a_missing_one_is_restored(tmp_path: Path) -> None:
    entries = [{"domain": "a.test", "findings": [{"code": "mta-sts-unreadable"}, {"code": "ttl"}]}]
    report = AuditReport(1.0, 2.0, 10, 5, {"mta-sts-unreadable": 1, "ttl": 5}, entries)
    file = AuditFile(tmp_path)
    file.save(report)
    saved = json.loads(file.path.read_text())
    assert saved["counts"] == report.counts
    # Release 0.8.0 left this count out.
    file.path.write_text(json.dumps(saved | {"counts": {"ttl": 5}}))
    assert file.load() == report
