"""Tests the requests that reach a peer while it starts or stops."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest
from support.stages.peers import address_of
from support.stages.service import Peers, Stage
from support.waiting import until

from rrdns.features.peers import COMPONENT, protocol
from rrdns.features.peers.listener import PeerListener
from rrdns.features.peers.model import PEERS
from rrdns.service.answers import Answers


async def test_requests_are_taken_as_soon_as_dns_is_served(stages, monkeypatch):
    handlers, start = [], Answers.start

    async def watched(self, stack):
        handlers.append(self._tcp.misses.on_peer_request)
        await start(self, stack)

    monkeypatch.setattr(Answers, "start", watched)
    (directory := stages[0].path.parent / "third").mkdir()
    stage = Stage(directory, Peers())
    stage.write("127.0.4.1", "127.0.4.2", check="none")
    peers = f"peers: {{servers: ['{address_of(stages[0])}']}}\n"
    stage.path.write_text(stage.path.read_text() + peers)
    async with stage.running():
        (handler,) = handlers
        assert handler is not None


async def test_a_stopping_peer_is_silent_instead_of_seeming_to_lack_the_secret(
    pair, stack, monkeypatch
):
    one, two = pair
    settings = PEERS.of(one.publisher.config)
    client = protocol.PeerClient(settings.servers[0], settings.secret)
    listener = two.features.get(COMPONENT)._listener
    monkeypatch.setattr(listener, "_start", arrival := Mock(wraps=listener._start))
    # The features stop before the DNS server does.
    await two.features.late._stack.aclose()
    call = asyncio.create_task(client.call({"op": "hello"}))
    await until(lambda: arrival.called or call.done(), "the request")
    await stack.aclose()
    with pytest.raises(protocol.NoReplyError):
        await call


async def test_a_request_that_is_queued_at_a_stop_is_not_carried_out():
    listener = PeerListener(Mock(), AsyncMock(), Mock())
    listener._start(Mock(), Mock(), Mock(), Mock())
    listener.close()
    await asyncio.sleep(0)
    assert not listener.tasks
