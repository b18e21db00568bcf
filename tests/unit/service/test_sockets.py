"""Tests that the DNS sockets of all endpoints stay bound until the server stops."""

from contextlib import AsyncExitStack
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

from rrdns.model.endpoints import Endpoint
from rrdns.service.sockets import Sockets


async def test_sockets_are_bound_at_the_start_and_closed_at_the_end() -> None:
    server = SimpleNamespace(listen=(Endpoint("127.0.0.1", 0),))
    publisher: Any = SimpleNamespace(config=SimpleNamespace(server=server))
    binding = Sockets(publisher, 2)
    assert binding.bound == []
    async with AsyncExitStack() as stack:
        await binding.start(stack)
        (pair,) = binding.bound
        assert len(pair.udp) == 2
        assert pair.tcp.fileno() >= 0
    assert [each.fileno() for each in (*pair.udp, pair.tcp)] == [-1, -1, -1]


def test_only_a_specific_address_can_be_absent() -> None:
    binding = Sockets(SimpleNamespace(), 1)
    addresses = ("0.0.0.0", "::", "127.0.0.2", "192.0.2.53", "192.0.2.53", "2001:db8::53")
    binding.bound = [SimpleNamespace(endpoint=Endpoint(each, 53)) for each in addresses]
    assert binding.status().keys == {"absent_addresses": ["192.0.2.53", "2001:db8::53"]}
    with patch("socket.socket", side_effect=OSError("Too many open files")):
        assert binding.status().keys == {}
