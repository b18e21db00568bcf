"""Tests how a primary's address is formatted in messages."""

from rrdns.features.primaries.model import Primary


def test_a_primary_is_shown_with_its_port() -> None:
    assert str(Primary("192.0.2.53")) == "192.0.2.53:53"
    assert str(Primary("2001:db8::53", 5353)) == "[2001:db8::53]:5353"
