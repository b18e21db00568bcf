"""Direct queries to a name server: over UDP, over TCP, and when no server responds."""

import asyncio
import socket

import dns.message
import dns.rrset
from support.machines.ports import free_port
from support.wire.accepting import accepting

from rrdns.dns.client.direct import query_server
from rrdns.dns.client.replies import records
from rrdns.features.dnssec.keys import tag_of
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text
from rrdns.model.rrtypes import DNSKEY, SOA

APEX = from_text("example.com.")
# The example DNSKEY of RFC 6605, section 6.1, and its key tag.
KEY = (
    "257 3 13 GojIhhXUN/u4v54ZQqGSnyhWJwaubCvTmeexv7bR6edb"
    " krSqQpF64cYbcB7wNcP+e+MAnLr+Wi9xMWyQLc8NAA=="
)
TAG = 55648


def _answer(question: bytes) -> bytes:
    reply = dns.message.make_response(dns.message.from_wire(question))
    asked = reply.question[0]
    text = KEY if asked.rdtype == DNSKEY else "ns1.example.com. a.example.com. 7 1 1 1 1"
    reply.answer.append(dns.rrset.from_text(asked.name, 60, "IN", asked.rdtype, text))
    return reply.to_wire()


async def test_it_queries_over_udp_and_tcp() -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        size = int.from_bytes(await reader.readexactly(2), "big")
        reply = _answer(await reader.readexactly(size))
        writer.write(len(reply).to_bytes(2, "big") + reply)
        writer.close()

    async def answer(connection: socket.socket) -> None:
        question, client = await asyncio.get_running_loop().sock_recvfrom(connection, 4096)
        connection.sendto(_answer(question), client)

    async with await asyncio.start_server(
        accepting(serve), "127.53.0.2", free_port("127.53.0.2")
    ) as server:
        where = Endpoint(*server.sockets[0].getsockname())
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as datagrams:
            datagrams.setblocking(False)
            datagrams.bind((where.address, where.port))
            answering = asyncio.create_task(answer(datagrams))
            keys = await query_server(where, APEX, DNSKEY, dnssec_ok=True)
            await answering
        assert keys is not None
        assert [tag_of(rdata) for rdata, _ in records(keys, DNSKEY, APEX)] == [TAG]
        zone = await query_server(where, APEX, SOA, over_tcp=True)
        assert zone is not None
        assert records(zone, SOA, APEX)


async def test_an_absent_server_gives_none() -> None:
    with socket.socket() as busy:
        busy.bind(("127.0.0.1", free_port()))
        where = Endpoint(*busy.getsockname())
        assert await query_server(where, APEX, SOA) is None
        assert await query_server(where, APEX, SOA, over_tcp=True) is None
