"""Receives the signed requests of peers, and replies to them."""

import asyncio
import logging
import time
from collections.abc import Callable
from functools import partial

from rrdns.dns.message import Reply
from rrdns.dns.options import QueryContext
from rrdns.dns.query import Query
from rrdns.dns.responder import encode_response
from rrdns.dns.tsig import Chain, check, refuse
from rrdns.features.peers.messages import PeerReply
from rrdns.features.peers.model import PEERS
from rrdns.features.peers.protocol import PeerError, decode_request, encode_reply, tsig_key
from rrdns.features.peers.servers import Call
from rrdns.features.peers.tickets import Tickets
from rrdns.model.rrtypes import FORMERR, NOTAUTH, REFUSED
from rrdns.process.tasks import Tasks
from rrdns.server.misses import Later
from rrdns.service.publisher import Publisher

_log = logging.getLogger("rrdns")

# Read-only requests need no replay protection (no ticket).
_READ_ONLY = ("hello", "status")


class PeerListener:
    """Authenticates requests, and passes them to `call`; create it on the main event loop."""

    def __init__(self, publisher: Publisher, call: Call, tickets: Tickets) -> None:
        self.tasks = Tasks()
        self._publisher = publisher
        self._call = call
        self._tickets = tickets
        self._loop = asyncio.get_running_loop()
        self._is_closed = False

    def close(self) -> None:
        """Leave all requests unanswered; their connections end when the DNS server stops."""
        self._is_closed = True
        self.tasks.cancel()

    def receive(self, packet: bytes, query: Query, context: QueryContext) -> bytes | Later:
        """Return a refusal, or the function that carries out the request; for any thread.

        Only a request with a valid signature reaches the main event loop.
        """
        secret, snapshot = PEERS.of(self._publisher.config).secret, self._publisher.table.snapshot
        if secret is None:
            return encode_response(query, Reply(REFUSED), snapshot, context)
        key, now = tsig_key(secret), int(time.time())
        checked = check(packet, query.tsig_at, {key.name: key}, now)
        if checked is None:
            return encode_response(query, Reply(FORMERR), snapshot, context)
        if checked.error or checked.chain is None:
            return refuse(encode_response(query, Reply(NOTAUTH), snapshot, context), checked, now)
        return partial(self._start, query, context, checked.chain)

    def _start(
        self, query: Query, context: QueryContext, chain: Chain, send: Callable[[bytes], None]
    ) -> None:
        async def reply() -> None:
            result = await self._carry_out(query)
            result["ticket"] = self._tickets.issue(time.monotonic())
            snapshot = self._publisher.table.snapshot
            message = encode_response(query, encode_reply(result), snapshot, context, chain.octets)
            send(chain.sign(message, int(time.time())))

        def begin() -> None:
            if not self._is_closed:
                self.tasks.start(reply(), "peer-request")

        self._loop.call_soon_threadsafe(begin)

    async def _carry_out(self, query: Query) -> PeerReply:
        try:
            request = decode_request(query)
            if request.get("op") not in _READ_ONLY and not self._tickets.redeem(
                request.get("ticket"), str(request.get("id")), time.monotonic()
            ):
                return {"error": "the request is a replay, or the server has just restarted"}
            return await self._call(request)
        except (PeerError, ValueError) as error:
            return {"error": str(error)}
        except Exception:
            _log.exception("event=other_server_failed: a peer's request failed, please report it")
            return {"error": "an internal error: see that server's log"}
