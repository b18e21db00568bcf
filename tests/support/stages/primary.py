"""An in-process primary name server that answers over TCP with scripted messages."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager

import dns.message
import dns.rrset

from rrdns.dns.query import find_tsig
from rrdns.dns.tsig import Chain, check
from rrdns.features.primaries.model import Primary
from rrdns.features.secondaries.model import TsigKey
from rrdns.model.names import from_text
from support.wire.accepting import accepting, stop_listening

KEY = TsigKey(from_text("panel"), "hmac-sha256", b"0123456789abcdef")

# Maps a query to its response messages; a None among them means that the server stops responding.
Answers = Callable[[dns.message.Message], Sequence[bytes | None]]


def soa(serial: int, timers: str = "3600 60 86400", zone: str = "shop.test.") -> str:
    return f"{zone} 3600 IN SOA ns.panel.test. host.panel.test. {serial} {timers} 300"


def message(*lines: str, question: str = "shop.test.", ident: int = 7, rcode: int = 0) -> bytes:
    """Return an answer with a record for each line, written as in a zone file."""
    made = dns.message.make_response(dns.message.make_query(question, "AXFR", id=ident))
    made.set_rcode(dns.rcode.Rcode(rcode))
    for line in lines:
        name, ttl, rrclass, rrtype, data = line.split(" ", 4)
        made.answer.append(dns.rrset.from_text(name, int(ttl), rrclass, rrtype, data))
    return made.to_wire()


class Scripted:
    """A scripted primary; `answers` sets its responses, and `asked` records the query types."""

    def __init__(self, answers: Answers) -> None:
        self.answers = answers
        self.asked: list[str] = []
        self.address, self.port = "", 0

    def at(self, key: TsigKey | None = None) -> Primary:
        """Return the `Primary` setting that points rrdns at this server."""
        return Primary(self.address, self.port, key)

    async def talk(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            octets = await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big"))
            query = dns.message.from_wire(octets, keyring=False)
            self.asked.append(dns.rdatatype.to_text(query.question[0].rdtype))
            for each in self.answers(query):
                if each is None:
                    await reader.read()
                    break
                writer.write(len(each).to_bytes(2, "big") + each)
                await writer.drain()
        except ConnectionError, asyncio.IncompleteReadError:
            pass
        finally:
            writer.close()


def plainly(*lines: str) -> Answers:
    """Return a script that answers every query with one message of these records."""

    def answers(query: dns.message.Message) -> Iterator[bytes | None]:
        yield message(*lines, question=str(query.question[0].name), ident=query.id)

    return lambda query: list(answers(query))


def signed(
    *messages: Sequence[str] | None, keys: Mapping[int, TsigKey | None] | None = None
) -> Answers:
    """Return a script that sends messages of these records signed with `KEY`; None stalls.

    `keys` maps a message's index to a different key, or to None for an unsigned message.
    """

    def answers(query: dns.message.Message) -> Iterator[bytes | None]:
        wire, now = query.wire, int(time.time())
        assert wire is not None
        checked = check(wire, find_tsig(wire) or 0, {KEY.name: KEY}, now)
        assert checked is not None
        assert checked.chain is not None
        for number, lines in enumerate(messages):
            key = (keys or {}).get(number, KEY)
            plain = None if lines is None else message(*lines, ident=query.id)
            if plain is None or key is None:
                yield plain
            else:
                yield (checked.chain if key is KEY else Chain(key)).sign(plain, now)

    return lambda query: list(answers(query))


@asynccontextmanager
async def scripted(answers: Answers, address: str = "127.0.0.1") -> AsyncIterator[Scripted]:
    """Run a primary on loopback."""
    primary = Scripted(answers)
    server = await asyncio.start_server(accepting(primary.talk), address, 0)
    primary.address, primary.port = server.sockets[0].getsockname()
    try:
        yield primary
    finally:
        await stop_listening(server)
