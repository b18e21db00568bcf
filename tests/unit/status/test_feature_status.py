"""Tests which of a feature's warnings count for `rrdns_warnings`."""

import pytest

from rrdns.status.concerns import Concern, Level
from rrdns.status.feature_status import FeatureStatus

CONCERNS = [Concern(level, "text") for level in (Level.OK, Level.WARNING, Level.CRITICAL)]


@pytest.mark.parametrize(
    ("status", "count"),
    [
        (FeatureStatus(), 0),
        (FeatureStatus(concerns=CONCERNS), 2),
        (FeatureStatus(concerns=CONCERNS, without_alert=3), 5),
        (FeatureStatus(concerns=CONCERNS, has_alerts=True, without_alert=3), 3),
    ],
)
def test_only_warnings_without_an_alert_count(status: FeatureStatus, count: int) -> None:
    assert status.count_without_alert() == count
