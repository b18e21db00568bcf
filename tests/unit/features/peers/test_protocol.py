"""Tests what a peer's failed reply is blamed on."""

import pytest

from rrdns.dns.tsig import check, find_tsig, refuse
from rrdns.features.peers import protocol
from rrdns.features.peers.protocol import PeerClient, PeerError, tsig_key
from rrdns.model.endpoints import Endpoint
from rrdns.model.rrtypes import NOTAUTH, REFUSED


def resolver(query):
    """Refuse the query and echo all of it, with its TSIG record."""
    return query[:2] + bytes([0x80, REFUSED]) + query[4:]


def peer_with_another_secret(query):
    key = tsig_key(b"another secret")
    checked = check(query, find_tsig(query), {key.name: key}, 0)
    return refuse(query[:2] + bytes([0x80, NOTAUTH]) + bytes(8), checked, 0)


@pytest.mark.parametrize(
    ("server", "why"),
    [(resolver, "is not rrdns"), (peer_with_another_secret, "has a different secret")],
)
async def test_only_a_tsig_error_is_blamed_on_the_secret(monkeypatch, server, why):
    async def exchange_over_tcp(query, *_):
        return server(query)

    monkeypatch.setattr(protocol, "exchange_over_tcp", exchange_over_tcp)
    with pytest.raises(PeerError, match=why):
        await PeerClient(Endpoint("192.0.2.1", 53), b"our secret").call({"op": "hello"})
