"""Transfers a zone from its primaries: over TCP, with TSIG, only the changes where that works."""

import asyncio
import os
import random
import socket
import time
from collections.abc import Awaitable, Callable, MutableMapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

from rrdns.dns.tsig import Chain
from rrdns.features.primaries.model import Primary, PrimarySettings
from rrdns.features.primaries.queries import request
from rrdns.features.primaries.transfers import Fault, PrimaryTransfer, TransferError
from rrdns.features.primaries.versions import Version
from rrdns.model.names import Name, to_text
from rrdns.model.rrtypes import AXFR, IXFR, NOTAUTH

T = TypeVar("T")

_CONNECT_SECONDS = 5.0
# A primary that says nothing for this long is stuck.
_SILENCE_SECONDS = 10.0
# A primary may be ahead of what is read by twice as much: by a zone of a million records.
_AHEAD_OCTETS = 16 << 20
# What a whole transfer after a failed IXFR cannot mend.
_LASTING = frozenset({Fault.UNREACHABLE, Fault.KEY, Fault.SERIAL})
# A primary whose IXFR got no answer, but AXFR did, is asked for whole zones this long.
_WHOLE_SECONDS = 3600.0


@dataclass(frozen=True, slots=True)
class Fetched:
    """What a primary had: `version` is None if there is nothing newer. `kind` is axfr or ixfr.

    `left_out` tells of records that the zone cannot have. `expires_in` has the seconds that the
    zone may be answered for (RFC 7314), None if the primary does not tell.
    """

    version: Version | None
    kind: str
    primary: Primary
    left_out: tuple[str, ...] = ()
    expires_in: int | None = None


async def fetch(
    zone: Name,
    primaries: Sequence[Primary],
    known: Version | None,
    bounds: PrimarySettings,
    mute: MutableMapping[Primary, float] | None = None,
) -> Fetched:
    """Return the newest version from the first primary that answers well.

    `known` is the version that is here. `mute` remembers primaries that do not answer IXFR, each
    with the monotonic time until which it is not asked. Raises TransferError if no primary answers
    well.
    """
    errors: list[TransferError] = []
    for primary in primaries:
        try:
            return await _fetch(zone, primary, known, bounds, {} if mute is None else mute)
        except TransferError as error:
            errors.append(TransferError(error.fault, f"{primary}: {error}", error.serial))
    # One that answers with an old serial is better than one that is away. But only if all say the
    # same may it be on purpose: another one may have the newest version.
    serials = {each.serial for each in errors}
    old = next((each for each in errors if each.fault is Fault.SERIAL), None)
    if old is not None:
        raise TransferError(old.fault, str(old), old.serial if len(serials) == 1 else None)
    raise errors[0]


async def _fetch(
    zone: Name,
    primary: Primary,
    known: Version | None,
    bounds: PrimarySettings,
    mute: MutableMapping[Primary, float],
) -> Fetched:
    got_answer = True
    if known is not None and mute.get(primary, 0.0) <= time.monotonic():
        try:
            found = await _ask(zone, primary, IXFR, known, bounds)
        except TransferError as error:
            if error.fault in _LASTING:
                raise
            got_answer = error.fault is not Fault.TIMEOUT
        else:
            return _fetched(found, primary)
    found = await _ask(zone, primary, AXFR, known, bounds)
    if not got_answer:
        mute[primary] = time.monotonic() + _WHOLE_SECONDS
    return _fetched(found, primary)


def _fetched(found: PrimaryTransfer, primary: Primary) -> Fetched:
    kind = "ixfr" if found.is_incremental or found.version is None else "axfr"
    return Fetched(found.version, kind, primary, found.left_out, found.expires_in)


async def _ask(
    zone: Name, primary: Primary, rrtype: int, known: Version | None, bounds: PrimarySettings
) -> PrimaryTransfer:
    """Return the complete answer to one question; raises TransferError."""
    ident = random.getrandbits(16)
    message = request(zone, rrtype, ident, known)
    chain = None if primary.key is None else Chain(primary.key)
    if chain is not None:
        message = chain.sign(message, int(time.time()))
    incoming = PrimaryTransfer(zone, rrtype, ident, bounds, known)
    is_connected = False
    family = socket.AF_INET6 if ":" in primary.address else socket.AF_INET
    try:
        async with asyncio.timeout(bounds.timeout_seconds):
            with socket.socket(family, socket.SOCK_STREAM) as connection:
                await _connect(connection, primary)
                is_connected = True
                await asyncio.get_running_loop().sock_sendall(
                    connection, len(message).to_bytes(2, "big") + message
                )
                # One changed record comes in one message, sooner than a stream could be made.
                first = await _next(partial(_read, connection), "it does not answer the question")
                if not incoming.take(_checked(first, chain)):
                    await _take_rest(connection, incoming, chain)
    except TimeoutError:
        seconds = bounds.timeout_seconds
        text = f"the transfer took over {seconds:g} s: see transfers.timeout"
        raise TransferError(Fault.TIMEOUT, text) from None
    except asyncio.IncompleteReadError:
        text = "the connection ended before the last SOA"
        raise TransferError(Fault.INVALID, text) from None
    except OSError as error:
        # asyncio's own words repeat the address.
        text = str(error) if error.errno is None else os.strerror(error.errno)
        # Some firewalls reset the connection at a question that they do not know.
        fault = Fault.INVALID if is_connected else Fault.UNREACHABLE
        raise TransferError(fault, text) from None
    if chain is not None and not chain.is_complete:
        raise TransferError(Fault.KEY, "the last message is not signed")
    return incoming


async def _take_rest(
    connection: socket.socket, incoming: PrimaryTransfer, chain: Chain | None
) -> None:
    """Take the messages that follow the first one."""
    reader, writer = await asyncio.open_connection(sock=connection, limit=_AHEAD_OCTETS)
    try:
        is_over = False
        while not is_over:
            more = await _next(reader.readexactly, "it stopped in the middle of the transfer")
            # Knot ends a connection from which nobody reads for half a second.
            is_over = await asyncio.to_thread(incoming.take, _checked(more, chain))
    finally:
        writer.close()


async def _connect(connection: socket.socket, primary: Primary) -> None:
    connection.setblocking(False)
    place = primary.address, primary.port
    opening = asyncio.get_running_loop().sock_connect(connection, place)
    await _within(_CONNECT_SECONDS, opening, Fault.UNREACHABLE, "it does not answer")


async def _next(read: Callable[[int], Awaitable[bytes]], text: str) -> bytes:
    """Return the next message; `read` returns exactly this number of octets."""
    head = await _within(_SILENCE_SECONDS, read(2), Fault.TIMEOUT, text)
    rest = read(int.from_bytes(head, "big"))
    return await _within(_SILENCE_SECONDS, rest, Fault.TIMEOUT, text)


async def _read(connection: socket.socket, count: int) -> bytes:
    found = b""
    while len(found) < count:
        more = await asyncio.get_running_loop().sock_recv(connection, count - len(found))
        if not more:
            raise asyncio.IncompleteReadError(found, count)
        found += more
    return found


async def _within(seconds: float, work: Awaitable[T], fault: Fault, text: str) -> T:
    try:
        async with asyncio.timeout(seconds):
            return await work
    except TimeoutError:
        raise TransferError(fault, text) from None


def _checked(message: bytes, chain: Chain | None) -> bytes:
    """Return a message without its TSIG; raises TransferError if that does not hold."""
    if chain is None:
        return message
    plain = chain.verify(message, int(time.time()))
    if plain is not None:
        return plain
    key = to_text(chain.key.name).removesuffix(".")
    if len(message) > 3 and message[3] & 15 == NOTAUTH:
        text = f"it refuses the key {key}: name, algorithm, secret or clock are others there"
    else:
        text = f"a message is not signed with the key {key}, or was changed"
    raise TransferError(Fault.KEY, text)
