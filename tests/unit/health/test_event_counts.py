"""Tests that equal log events are counted, with the first one kept as an example."""

from rrdns.health.event_counts import Tally


def test_events_are_counted_by_kind_until_they_are_taken() -> None:
    tally = Tally()
    for event, example in (("late", "one"), ("lost", "two"), ("late", "three")):
        tally.add(event, example)
    assert list(tally.take()) == [("late", 2, "one"), ("lost", 1, "two")]
    assert list(tally.take()) == []
    tally.add("late", "four")
    assert list(tally.take()) == [("late", 1, "four")]
