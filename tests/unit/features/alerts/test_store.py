from dataclasses import replace
from pathlib import Path

import pytest

from rrdns.features.alerts.lifecycle import Alert
from rrdns.features.alerts.store import NOTHING, AlertFile, SavedAlerts

ALERT = Alert(
    ("Down", frozenset({("node", "filter1")})), 1.0, 1000.0, 30.0, 5.0, "1030", sent_at=1030.0
)
KEPT = SavedAlerts({ALERT.key: replace(ALERT, is_taken_over=True)}, {"mail": [{"version": "4"}]})


def test_sent_alerts_survive_a_restart(tmp_path: Path) -> None:
    file = AlertFile(tmp_path)
    assert file.load() == NOTHING
    file.save(KEPT)
    assert AlertFile(tmp_path).load() == KEPT


@pytest.mark.parametrize(
    "content", ["", "[]", "{}", '{"format": 2}', '{"format": 1, "alerts": [1], "waiting": {}}']
)
def test_a_broken_file_is_logged_and_ignored(
    tmp_path: Path, content: str, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "alerts.json").write_text(content)
    assert AlertFile(tmp_path).load() == NOTHING
    assert "event=restore_failed" in caplog.text
