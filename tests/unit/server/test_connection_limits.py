"""Which addresses count as one client; the TCP server tests cover the limits themselves."""

import pytest

from rrdns.server.connection_limits import client_of


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [
        ("192.0.2.1", "192.0.2.2", False),
        ("2001:db8:0:ff::1", "2001:db8::2", True),
        ("2001:db8:0:100::1", "2001:db8::1", False),
        ("fe80::1%eth0", "fe80::2", True),
    ],
)
def test_a_client_is_an_ipv4_address_or_an_ipv6_56(one: str, other: str, same: bool) -> None:
    assert (client_of(one) == client_of(other)) == same
