"""Queries and replies over UDP and TCP, against a misbehaving server on loopback."""

import asyncio
import select
import socket
from contextlib import ExitStack, contextmanager
from unittest.mock import Mock

import dns.flags
import dns.message
import dns.rcode
import pytest
from support.machines.ports import free_port
from support.waiting import DEADLINE_SECONDS
from support.wire.accepting import accepting
from support.wire.raw_udp import raw_socket, send_damaged

from rrdns.dns.client.exchange import (
    CHECKING_DISABLED,
    RECURSION_DESIRED,
    _socket_address,
    encoded,
    exchange,
    what_fails,
)
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import from_text
from rrdns.model.rrtypes import MX
from rrdns.process.descriptors import allow

NAME = from_text("Customer.test.")
QUESTION = encoded(NAME, MX, RECURSION_DESIRED)


def _reply(question: bytes, **changes: int) -> bytes:
    reply = dns.message.make_response(dns.message.from_wire(question))
    for key, value in changes.items():
        setattr(reply, key, value)
    return reply.to_wire()


@pytest.mark.parametrize("dnssec_ok", [False, True])
def test_a_question_is_a_query_with_an_opt_record(dnssec_ok: bool) -> None:
    flags = RECURSION_DESIRED | CHECKING_DISABLED
    query = dns.message.from_wire(encoded(NAME, MX, flags, dnssec_ok=dnssec_ok))
    assert query.question[0].to_text() == "customer.test. IN MX"
    assert query.flags == dns.flags.RD | dns.flags.CD
    assert (query.edns, query.payload) == (0, 1232)
    assert bool(query.ednsflags & dns.flags.DO) is dnssec_ok


async def _answer(connection: socket.socket, *replies: bytes) -> None:
    _, client = await asyncio.get_running_loop().sock_recvfrom(connection, 4096)
    for reply in replies:
        connection.sendto(reply, client)


async def _exchanged(*replies: bytes) -> bytes | None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.setblocking(False)
        server.bind(("127.0.0.1", 0))
        answers = asyncio.create_task(_answer(server, *replies))
        reply = await exchange(QUESTION, Endpoint(*server.getsockname()), 30)
        await answers
        return reply


async def test_only_the_reply_to_the_question_counts() -> None:
    good = _reply(QUESTION)
    other = _reply(QUESTION[:2] + encoded(from_text("other.test."), MX, 0)[2:])
    assert await _exchanged(b"", QUESTION, b"\0\0" + good[2:], other, good) == good
    # A FORMERR reply is accepted without a question section, which the server could not parse.
    refused = QUESTION[:2] + b"\x80\x01" + bytes(8)
    assert await _exchanged(refused) == refused


@pytest.fixture
def udp_server():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        yield server


def reply_during_send(monkeypatch, send_replies):
    """Call `send_replies` with the client's address, and return from send() once one is queued."""

    def send(sock, _):
        send_replies(sock.getsockname())
        poller = select.poll()
        poller.register(sock, select.POLLIN)
        assert poller.poll(DEADLINE_SECONDS * 1000)

    monkeypatch.setattr(socket.socket, "send", send)


@contextmanager
def receiving(server, results):
    """Keep the client's socket readable, and let its recv() return or raise these results."""
    with pytest.MonkeyPatch.context() as patch:
        reply_during_send(patch, lambda client: server.sendto(b"never read", client))
        patch.setattr(socket.socket, "recv", Mock(side_effect=results))
        yield Endpoint(*server.getsockname())


async def test_a_reply_with_a_wrong_checksum_counts_as_lost(udp_server, monkeypatch):
    where, receive, empty_reads = Endpoint(*udp_server.getsockname()), socket.socket.recv, []

    def recv(sock, size):
        try:
            return receive(sock, size)
        except BlockingIOError:
            empty_reads.append(sock)
            udp_server.sendto(_reply(QUESTION), sock.getsockname())
            raise

    with raw_socket() as raw, monkeypatch.context() as patch:
        reply_during_send(patch, lambda client: send_damaged(raw, where.port, *client))
        patch.setattr(socket.socket, "recv", recv)
        assert await exchange(QUESTION, where, DEADLINE_SECONDS) == _reply(QUESTION)
    assert empty_reads


async def test_a_discarded_reply_is_no_network_error(udp_server):
    with receiving(udp_server, [BlockingIOError, _reply(QUESTION)]) as where:
        assert await what_fails(QUESTION, where, DEADLINE_SECONDS, over_tcp=False) is None


@pytest.mark.parametrize("damaged", [BlockingIOError, b"no DNS message"])
async def test_a_stream_of_damaged_replies_does_not_extend_the_deadline(udp_server, damaged):
    with receiving(udp_server, [*[damaged] * 1000, _reply(QUESTION)]) as where:
        assert await exchange(QUESTION, where, 0) is None


async def test_a_stalled_client_finds_its_reply_behind_other_datagrams(udp_server):
    with receiving(udp_server, [*[QUESTION] * 20, _reply(QUESTION)]) as where:
        assert await exchange(QUESTION, where, 0) == _reply(QUESTION)


async def test_a_truncated_reply_is_fetched_over_tcp() -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        size = int.from_bytes(await reader.readexactly(2), "big")
        reply = _reply(await reader.readexactly(size))
        writer.write(len(reply).to_bytes(2, "big") + reply)
        writer.close()

    async with await asyncio.start_server(
        accepting(serve), "127.53.0.1", free_port("127.53.0.1")
    ) as server:
        where = Endpoint(*server.sockets[0].getsockname())
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as datagrams:
            datagrams.setblocking(False)
            datagrams.bind((where.address, where.port))
            truncated = _reply(QUESTION, flags=dns.flags.QR | dns.flags.TC)
            answers = asyncio.create_task(_answer(datagrams, truncated))
            assert await exchange(QUESTION, where, 30) == _reply(QUESTION)
            await answers


async def test_an_absent_server_gives_no_reply() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", free_port()))
        where = Endpoint(*silent.getsockname())
        assert await exchange(QUESTION, where, 0.01) is None
    assert await exchange(QUESTION, where, 30) is None


def test_the_interface_of_a_link_local_resolver_is_heeded():
    family, place = _socket_address(Endpoint("fe80::1%lo", 53))
    assert (family, place) == (socket.AF_INET6, ("fe80::1", 53, 0, socket.if_nametoindex("lo")))


async def test_a_known_local_cause_of_a_missing_reply_is_reported() -> None:
    with socket.socket() as busy, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
        busy.bind(("127.0.0.1", free_port()))
        where = Endpoint(*busy.getsockname())
        for over_tcp in (False, True):
            why = await what_fails(QUESTION, where, 30, over_tcp=over_tcp)
            assert why == "Connection refused"
        silent.bind(("127.0.0.1", 0))
        where = Endpoint(*silent.getsockname())
        assert await what_fails(QUESTION, where, 0.01, over_tcp=False) is None


async def test_a_socket_may_have_a_descriptor_above_1023() -> None:
    if allow(2048) < 2048:
        pytest.skip("the limit on open files is too low")
    with ExitStack() as stack:
        while stack.enter_context(socket.socket()).fileno() < 1024:
            pass
        assert await _exchanged(_reply(QUESTION)) == _reply(QUESTION)
