"""The history's query parameters, and its entries as text."""

import pytest

from rrdns.health.history import Event, EventKind, NodeAddress, Subject
from rrdns.status.history import columns, entry, parse_since

# 2025-11-24 16:00 UTC
NOW = 1_764_000_000.0


@pytest.mark.parametrize(
    ("text", "hours_ago"),
    [
        ("90m", 1.5), ("7d", 168), ("today", 16), ("yesterday", 40), ("2025-11-24", 16),
        ("2025-11-24T15:00", 1), ("2025-11-24T15:00+02:00", 3),
    ],
)  # fmt: skip
def test_since(text, hours_ago):
    assert parse_since(text, NOW) == NOW - 3600 * hours_ago


@pytest.mark.parametrize("text", ["", "-1h", "nan", "soon", "2025-13-01"])
def test_an_invalid_since(text):
    with pytest.raises(ValueError, match="neither a duration"):
        parse_since(text, NOW)


def test_a_merged_event_shows_its_total_and_no_control_characters():
    subject = Subject(EventKind.OUTAGE, NodeAddress("node1", "primary", "192.0.2.1", 25))
    event = Event(subject, NOW - 600, NOW, "421 \x1b[2J", occurrences=3, pause_seconds=510)
    assert columns(entry(event, NOW)) == (
        "2025-11-24 15:50:00",
        "1m30s",
        "outage (3 times)",
        "node1 192.0.2.1",
        "until 2025-11-24 16:00:00; 421 ?[2J",
    )
