"""Another name server on loopback, which answers from a snapshot that a test may replace."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from itertools import count

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.query import is_self_check
from rrdns.dns.responder import respond
from rrdns.model.endpoints import Endpoint
from rrdns.model.snapshot import Snapshot
from support.machines.ports import free_port
from support.wire.accepting import accepting, stop_listening


class Answering(asyncio.DatagramProtocol):
    """A name server for tests; `asked` counts its UDP queries.

    `outside` counts the queries that a real server would take for those of a resolver.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self.snapshot = snapshot
        self.asked = self.outside = 0
        self.endpoint = Endpoint("", 0)
        self._turns = count()

    def answer(self, packet: bytes, transport: Transport) -> bytes:
        self.outside += not is_self_check(packet)
        reply = respond(
            packet, self.snapshot, QueryContext(transport), rotation=lambda *_: next(self._turns)
        )
        assert reply is not None
        return reply

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport

    def datagram_received(self, data: bytes, addr: tuple[str, int]) -> None:
        self.asked += 1
        self._transport.sendto(self.answer(data, Transport.UDP), addr)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError, EOFError):
            size = int.from_bytes(await reader.readexactly(2), "big")
            reply = self.answer(await reader.readexactly(size), Transport.TCP)
            writer.write(len(reply).to_bytes(2, "big") + reply)


@asynccontextmanager
async def answering(snapshot: Snapshot, address: str = "127.53.1.1") -> AsyncIterator[Answering]:
    """Listen over UDP and TCP on one free port while the block runs."""
    responder = Answering(snapshot)
    accept = accepting(responder.serve)
    async with await asyncio.start_server(accept, address, free_port(address)) as server:
        responder.endpoint = Endpoint(*server.sockets[0].getsockname())
        loop = asyncio.get_running_loop()
        transport, _ = await loop.create_datagram_endpoint(
            lambda: responder, (responder.endpoint.address, responder.endpoint.port)
        )
        try:
            yield responder
        finally:
            transport.close()
            await stop_listening(server)
