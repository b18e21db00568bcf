"""The EDNS options of a reply: NSID, server cookie, keepalive, extended error (RFC 6891, 6.1.2)."""

import struct
from dataclasses import dataclass
from enum import StrEnum

from rrdns.dns import cookie
from rrdns.dns.query import OPTION_COOKIE, OPTION_EXPIRE, OPTION_KEEPALIVE, OPTION_NSID, Edns
from rrdns.model.snapshot import Snapshot

EDE_NOT_AUTHORITATIVE = 20

_OPTION_EDE = 15
_KEEPALIVE_UNITS_PER_SECOND = 10
_COOKIE_CLOCK_SECONDS = 60


class Transport(StrEnum):
    """The transport of a query; only UDP limits the size of the reply."""

    UDP = "udp"
    TCP = "tcp"


@dataclass(frozen=True, slots=True)
class QueryContext:
    """The client and the time of a query: `client` is the packed address."""

    transport: Transport
    client: bytes = b"\0\0\0\0"
    unix_now: int = 0

    @property
    def is_ipv6(self) -> bool:
        """Whether the client asks over IPv6."""
        return len(self.client) == 16


def cookie_time(unix_now: float) -> int:
    """Round a time down to the minute, so that a reply's cookie can be reused that long."""
    whole = int(unix_now)
    return whole - whole % _COOKIE_CLOCK_SECONDS


def reply_options(
    edns: Edns,
    snapshot: Snapshot,
    context: QueryContext,
    ede: int | None = None,
    expire_seconds: int | None = None,
) -> bytes:
    """Return the options for a reply, in the order of their codes.

    The reply has these options, unless the query's EDNS version is unknown:

    - NSID, if the client asked for it and it is configured (RFC 5001).
    - EXPIRE, if the client asked for it (RFC 7314). `expire_seconds` is how long a secondary may
      serve the zone.
    - A cookie, if the query had one (RFC 9018).
    - Keepalive, if the client asked for it over TCP (RFC 7828).
    - An extended error, if there is one (RFC 8914).
    """
    if edns.version:
        return b""
    given = edns.first_options
    options = b""
    if OPTION_NSID in given and snapshot.identity is not None:
        options += _option(OPTION_NSID, snapshot.identity)
    if OPTION_EXPIRE in given and expire_seconds is not None:
        options += _option(OPTION_EXPIRE, expire_seconds.to_bytes(4, "big"))
    if edns.cookie is not None and snapshot.cookie_secrets:
        options += _option(
            OPTION_COOKIE,
            cookie.reply_option(
                edns.cookie, context.client, context.unix_now, snapshot.cookie_secrets
            ),
        )
    if OPTION_KEEPALIVE in given and context.transport is Transport.TCP:
        timeout = round(snapshot.tcp_idle_timeout_seconds * _KEEPALIVE_UNITS_PER_SECOND)
        options += _option(OPTION_KEEPALIVE, min(timeout, 0xFFFF).to_bytes(2, "big"))
    return options if ede is None else options + extended_error(ede)


def extended_error(code: int) -> bytes:
    """Return the option with an extended error, which is the last option of a reply (RFC 8914)."""
    return _option(_OPTION_EDE, code.to_bytes(2, "big"))


def _option(code: int, data: bytes) -> bytes:
    return struct.pack("!2H", code, len(data)) + data
