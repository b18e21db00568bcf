"""Tests the requests to one server of a command."""

import asyncio

from rrdns.features.peers.protocol import PeerError
from rrdns.features.peers.servers import Server


async def test_a_reply_does_not_clear_the_error_of_a_parallel_request():
    has_failed = asyncio.Event()

    async def call(request):
        if request["fails"]:
            has_failed.set()
            raise PeerError("the disk is full")
        await has_failed.wait()
        return {}

    server = Server("peer", call)
    await asyncio.gather(server.send({"fails": False}), server.send({"fails": True}))
    assert server.error == "the disk is full"
