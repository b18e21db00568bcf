"""Batched UDP I/O with recvmmsg and sendmmsg, tested against ordinary sockets."""

import errno
import socket
from collections.abc import Iterator

import pytest
from support.stages.udp import client

from rrdns.model.endpoints import Endpoint
from rrdns.server.mmsg import (
    DATAGRAM_OCTETS,
    FLAGS_WORD,
    HEADER_WORDS,
    LENGTH_WORD,
    MSG_DONTWAIT,
    MSG_TRUNC,
    Batch,
    set_receive_timeout,
)
from rrdns.server.sockets import BoundSockets, bind_all

PLACES = [
    "127.0.0.1",
    "0.0.0.0",
    pytest.param("::1", marks=pytest.mark.ipv6),
    pytest.param("::", marks=pytest.mark.ipv6),
]


@pytest.fixture(params=PLACES)
def bound(request: pytest.FixtureRequest) -> Iterator[BoundSockets]:
    (pair,) = bind_all([Endpoint(request.param, 0)])
    yield pair
    pair.close()


def asker(bound: BoundSockets) -> socket.socket:
    return client(bound.endpoint.port, "::1" if ":" in bound.endpoint.address else "127.0.0.1")


def batch_of(bound: BoundSockets, size: int) -> Batch:
    return Batch(size, bound.family, wildcard=bound.wildcard)


def length(batch: Batch, index: int) -> int:
    return batch.words[index * HEADER_WORDS + LENGTH_WORD]


def test_a_batch_is_received_and_sent_back(bound: BoundSockets) -> None:
    batch = batch_of(bound, 4)
    with asker(bound) as peer:
        for _ in range(3):
            for octets in (0, 1, 500):
                peer.send(bytes(octets))
            count = batch.receive(bound.udp[0].fileno(), MSG_DONTWAIT)
            assert [length(batch, index) for index in range(count)] == [0, 1, 500]
            packed = socket.inet_pton(peer.family, peer.getsockname()[0])
            for index in range(count):
                assert batch.names[batch.clients[index]] == packed
                reply = b"reply %d" % index
                batch.data[index * DATAGRAM_OCTETS :][: len(reply)] = reply
                batch.lengths[2 * index + 1] = len(reply)
            batch.clear_interfaces(count)
            assert batch.send(bound.udp[0].fileno(), 0, count) == []
            assert [peer.recv(100) for _ in range(3)] == [b"reply 0", b"reply 1", b"reply 2"]


def test_nothing_there_is_an_errno_below_zero(bound: BoundSockets) -> None:
    assert batch_of(bound, 1).receive(bound.udp[0].fileno(), MSG_DONTWAIT) == -errno.EAGAIN


def test_too_large_a_datagram_is_marked(bound: BoundSockets) -> None:
    batch = batch_of(bound, 2)
    with asker(bound) as peer:
        peer.send(bytes(DATAGRAM_OCTETS))
        peer.send(bytes(DATAGRAM_OCTETS + 1))
        assert batch.receive(bound.udp[0].fileno(), MSG_DONTWAIT) == 2
    flags = [batch.words[index * HEADER_WORDS + FLAGS_WORD] & MSG_TRUNC for index in range(2)]
    assert flags == [0, MSG_TRUNC]
    assert [length(batch, index) for index in range(2)] == [DATAGRAM_OCTETS] * 2


def test_an_envelope_outlives_its_batch(bound: BoundSockets) -> None:
    batch, single = batch_of(bound, 2), batch_of(bound, 1)
    with asker(bound) as first, asker(bound) as second:
        first.send(b"1")
        second.send(b"2")
        assert batch.receive(bound.udp[0].fileno(), MSG_DONTWAIT) == 2
        envelopes = [batch.envelope(index) for index in range(2)]
        second.send(b"another")
        assert batch.receive(bound.udp[0].fileno(), MSG_DONTWAIT) == 1
        for envelope in envelopes:
            assert single.post(bound.udp[0].fileno(), envelope, b"late") == []
            assert bool(envelope.control) == bound.wildcard
        assert [peer.recv(100) for peer in (first, second)] == [b"late", b"late"]
        # A shorter reply must not contain leftover bytes of the previous one.
        assert single.post(bound.udp[0].fileno(), envelopes[1], b"x") == []
        assert second.recv(100) == b"x"


def test_send_failures_are_reported(bound: BoundSockets) -> None:
    batch, single = batch_of(bound, 1), batch_of(bound, 1)
    with asker(bound) as peer:
        peer.send(b"1")
        assert batch.receive(bound.udp[0].fileno(), MSG_DONTWAIT) == 1
    envelope = batch.envelope(0)
    (failure,) = single.post(-1, envelope, b"reply")
    assert failure


def test_a_receive_timeout_ends_a_blocking_read() -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("127.0.0.1", 0))
        set_receive_timeout(udp, 1)
        with pytest.raises(BlockingIOError):
            udp.recv(1)
