"""Sends one non-recursive query directly to a name server, over UDP or TCP.

Nothing is cached. A server that does not respond costs four seconds.
"""

from rrdns.dns.client.exchange import encoded, exchange, exchange_over_tcp
from rrdns.dns.client.replies import ParsedReply, read_reply
from rrdns.dns.query import FLAGS_SELF_CHECK
from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name

_TIMEOUT_SECONDS = 2.0
# Only the first try carries the self-check flags. Such queries bypass the precompiled answers and
# may be dropped during a flood, so the retry is an ordinary query.
_FLAGS_BY_TRY = (FLAGS_SELF_CHECK, 0)


async def query_server(
    where: Endpoint,
    name: Name,
    rrtype: int,
    *,
    dnssec_ok: bool = False,
    over_tcp: bool = False,
) -> ParsedReply | None:
    """Query a name server; return None if there is no reply or it is malformed.

    A truncated reply is fetched over TCP. With `over_tcp`, UDP is not tried.
    """
    ask = exchange_over_tcp if over_tcp else exchange
    for flags in _FLAGS_BY_TRY:
        query = encoded(name, rrtype, flags, dnssec_ok=dnssec_ok)
        reply = await ask(query, where, _TIMEOUT_SECONDS)
        if reply is not None:
            return read_reply(reply, rrtype)
    return None
