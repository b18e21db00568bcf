"""Tests the log text for a rejected NOTIFY; `test_requests_notify` covers the decision."""

from rrdns.features.primaries.notify import why_ignored
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot


def test_a_name_that_no_primary_gives_is_reported():
    snapshot = Snapshot({}, {}, {}, {})
    assert "this zone is not transferred" in why_ignored(from_text("shop.test."), snapshot)
