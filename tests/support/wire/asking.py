"""Queries a server with dig, as an operator would."""

import re
import socket
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass

import dns.exception
import dns.flags
import dns.message
import dns.query

from support.machines.netns import Namespace
from support.machines.programs import require_program

_DEADLINE_SECONDS = 30


@dataclass(frozen=True, slots=True)
class Reply:
    """What dig printed; `answers` are (owner, TTL, type, RDATA), `authority` likewise."""

    status: str
    flags: frozenset[str]
    answers: tuple[tuple[str, int, str, str], ...]
    authority: tuple[tuple[str, int, str, str], ...]
    text: str

    @property
    def values(self) -> list[str]:
        """The RDATA of the answer section, in its order."""
        return [record[3] for record in self.answers]


class Dig:
    """Queries one server with dig; `prefix` goes before the command (`ip netns exec ...`)."""

    def __init__(self, address: str, port: int = 53, prefix: Sequence[str] = ()) -> None:
        self.address = address
        self.port = port
        self.prefix = list(prefix)
        self.program = require_program("dig")

    def __call__(self, *words: str, check: bool = True) -> Reply:
        """Run dig once. If `check`, assert that there is a reply; otherwise wait for only 2 s."""
        timeout_seconds = _DEADLINE_SECONDS if check else 2
        done = subprocess.run(
            [
                *self.prefix,
                self.program,
                f"@{self.address}",
                *("-p", str(self.port), "+tries=1", f"+time={timeout_seconds}", "+nocookie"),
                *words,
            ],
            capture_output=True,
            text=True,
            check=False,
            timeout=2 * _DEADLINE_SECONDS,
        )
        assert done.returncode == 0 or not check, done.stdout + done.stderr
        return parse(done.stdout)

    def repeat(self, count: int, *words: str) -> list[Reply]:
        """Ask `count` times with one run of dig; each query has its own socket."""
        options = [word for word in words if word.startswith("+")]
        question = [word for word in words if word not in options]
        _, *texts = self(*options, *question * count).text.split(";; Got answer:")
        assert len(texts) == count
        return [parse(text) for text in texts]

    def message(self, name: str, rrtype: str = "A") -> dns.message.Message:
        """Ask over UDP, and over TCP if the reply is truncated, without the cost of running dig."""
        query = dns.message.make_query(name, rrtype, use_edns=True)
        try:
            with self._socket(socket.SOCK_DGRAM) as udp:
                reply = dns.query.udp(query, self.address, _DEADLINE_SECONDS, self.port, sock=udp)
            if reply.flags & dns.flags.TC:
                with self._socket(socket.SOCK_STREAM) as tcp:
                    reply = dns.query.tcp(query, self.address, _DEADLINE_SECONDS, sock=tcp)
        except (OSError, dns.exception.DNSException) as error:
            raise AssertionError(f"{name} {rrtype}: {error}") from None
        return reply

    def addresses(self, name: str, rrtype: str = "A") -> set[str]:
        """Return a name's current addresses, without dig if possible, since tests poll this."""
        if self.prefix and self.prefix != Namespace(self.prefix[-1]).command():
            return set(self(name, rrtype).values)
        return {str(rdata) for rrset in self.message(name, rrtype).answer for rdata in rrset}

    def _socket(self, kind: socket.SocketKind) -> socket.socket:
        family = socket.AF_INET6 if ":" in self.address else socket.AF_INET
        if self.prefix:
            sock = Namespace(self.prefix[-1]).open_socket(family, kind)
        else:
            sock = socket.socket(family, kind)
        try:
            sock.connect((self.address, self.port))
        except OSError:
            sock.close()
            raise
        sock.setblocking(False)
        return sock


def parse(text: str) -> Reply:
    """Parse dig's full output."""
    status = re.search(r"status: (\w+)", text)
    flags = re.search(r";; flags: ([\w ]*);", text)
    return Reply(
        status=status[1] if status else "",
        flags=frozenset(flags[1].split()) if flags else frozenset(),
        answers=_section(text, "ANSWER"),
        authority=_section(text, "AUTHORITY"),
        text=text,
    )


def _section(text: str, name: str) -> tuple[tuple[str, int, str, str], ...]:
    match = re.search(rf";; {name} SECTION:\n(.*?)\n\n", text, re.DOTALL)
    if match is None:
        return ()
    records = []
    for line in match[1].splitlines():
        owner, ttl, _, rrtype, rdata = line.split(None, 4)
        records.append((owner, int(ttl), rrtype, rdata))
    return tuple(records)
