"""Tests the limit on outstanding NOTIFY messages, and the choice of their source address."""

import pytest

from rrdns.features.secondaries.notify_state import NotifyWindow, socket_to, source_for
from rrdns.model.endpoints import Endpoint


@pytest.mark.parametrize(
    ("address", "source", "own"),
    [("127.0.0.1", "127.0.0.5", "127.0.0.5"), ("127.0.0.1", "192.0.2.1", "0.0.0.0"),
     pytest.param("::1", None, "::", marks=pytest.mark.ipv6_sockets)],
)  # fmt: skip
def test_the_source_is_ours(address: str, source: str | None, own: str) -> None:
    with socket_to(Endpoint(address, 53), source) as sender:
        assert sender.getsockname()[0] == own
        assert not sender.getblocking()


def test_a_slow_secondary_is_notified_of_fewer_zones_at_a_time() -> None:
    width = NotifyWindow()
    assert width.zones == 25
    for _ in range(300):
        width.note(0.1, 5.0)
    assert width.zones == 100
    # Many slow transfers at the same moment halve the limit only once.
    for _ in range(50):
        width.note(3.0, 5.5)
    assert width.zones == 50
    for now in range(10, 20):
        width.note(3.0, float(now))
    assert width.zones == 10


def test_the_first_address_that_a_secondary_can_know_us_by() -> None:
    places = ("0.0.0.0", "127.0.0.1", "192.0.2.53", "2001:db8::53")
    listen = [Endpoint(address, 53) for address in places]
    assert source_for(Endpoint("198.51.100.54", 53), listen) == "192.0.2.53"
    assert source_for(Endpoint("127.0.0.9", 53), listen) == "127.0.0.1"
    assert source_for(Endpoint("2001:db8::54", 53), listen) == "2001:db8::53"
    assert source_for(Endpoint("2001:db8::54", 53), listen[:1]) is None
