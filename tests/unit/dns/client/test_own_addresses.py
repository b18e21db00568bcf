"""Detecting this machine's own addresses, even if the kernel allows binding any address."""

import sys

import pytest
from support.machines.netns import namespace

from rrdns.dns.client.own_addresses import is_this_one
from rrdns.model.endpoints import Endpoint

OWN = ["10.25.0.1", "10.25.0.2", "127.0.0.9", "fd25::1", "fd25::2", "::1"]
OTHERS = ["10.25.1.1", "192.0.2.1", "fd25:1::1", "2001:db8::1"]
SHOW = "from rrdns.dns.client import own_addresses; print(*filter(own_addresses.{}, {!r}))"


def test_an_address_that_can_be_bound_may_be_of_another_machine() -> None:
    with namespace(*(each for each in OWN if "25" in each)) as inside:
        inside.lead_away("0.0.0.0/0", "::/0")
        for version in ("4", "6"):
            # Allow binding non-local addresses, as hosts that run keepalived do.
            inside.run("sysctl", "-w", f"net.ipv{version}.ip_nonlocal_bind=1")
        output = inside.run(sys.executable, "-c", SHOW.format("is_local", OTHERS + OWN))
    assert output.split() == OWN


def test_an_address_in_a_local_route_is_not_absent() -> None:
    with namespace(*(each for each in OWN if "25" in each)) as inside:
        inside.lead_away("0.0.0.0/0", "::/0")
        for network in ("10.25.2.0/24", "fd25:2::/64"):
            inside.run("ip", "route", "add", "local", network, "dev", "lo")
        # Unlike in IPv4, the other addresses of this prefix are not local.
        inside.run("ip", "address", "add", "fd25:1::2/64", "dev", "lo")
        addresses = [*OWN, *OTHERS, "10.25.2.1", "fd25:2::1", "0.0.0.0", "::"]
        output = inside.run(sys.executable, "-c", SHOW.format("is_absent", addresses))
    assert output.split() == OTHERS


@pytest.mark.parametrize(
    ("server", "listen", "own"),
    [
        ("192.0.2.53", "192.0.2.53", True),
        ("192.0.2.53", "192.0.2.54", False),
        ("127.0.0.9", "0.0.0.0", True),
        pytest.param("::1", "::", True, marks=pytest.mark.ipv6),
        ("192.0.2.53", "0.0.0.0", False),
    ],
)
def test_all_servers_may_have_the_same_list(server: str, listen: str, own: bool) -> None:
    assert is_this_one(Endpoint(server, 53), [Endpoint(listen, 53)]) is own
    assert not is_this_one(Endpoint(server, 54), [Endpoint(listen, 53)])
