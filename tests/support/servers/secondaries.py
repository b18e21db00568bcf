"""Knot, BIND, NSD and PowerDNS as secondaries, by the configurations that we ship for them."""

import socket
from collections.abc import Mapping, Sequence

import dns.exception
import dns.message
import dns.query

from rrdns.model.names import from_text
from support.machines.processes import Background
from support.servers import nsd, secondary_files
from support.wire.queries import make_query

_AT_ONCE = 20


class Place(secondary_files.Place):
    """The address of a secondary, with methods to query it.

    Once a method has returned an answer, no later query gets an older one, even from NSD.
    """

    def ask(self, name: str, rrtype: str) -> set[str]:
        """Return the RDATA of the secondary's answer; empty if it has none yet."""
        query = dns.message.make_query(name, rrtype)
        try:
            reply = dns.query.udp(query, self.address, timeout=2, port=self.port)
        except dns.exception.Timeout, OSError:
            return set()
        nsd.wait_until_idle(self.directory)
        return {rdata.to_text() for rrset in reply.answer for rdata in rrset}

    def answers(self, names: Sequence[str], rrtype: str) -> dict[str, frozenset[str]]:
        """Query many names at once, and return the RDATA of each answer.

        The queried name is replaced by ``@``, so that domains of one profile have equal answers.
        """
        given = dict.fromkeys(names, frozenset[str]())
        # Cache parsed replies: parsing thousands is slow, and most differ only in the name.
        read: dict[tuple[int, bytes], frozenset[str]] = {}
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
            asking.settimeout(5)
            asking.connect((self.address, self.port))
            for start in range(0, len(names), _AT_ONCE):
                part = names[start : start + _AT_ONCE]
                for ident, name in enumerate(part):
                    asking.send(make_query(f"{name}.", rrtype, ident=ident))
                for _ in part:
                    try:
                        reply = asking.recv(4096)
                    except OSError:
                        break
                    name = part[int.from_bytes(reply[:2], "big")]
                    kind = len(name), reply[2:].replace(from_text(f"{name}."), b"")
                    if kind not in read:
                        read[kind] = _data(reply, name)
                    given[name] = read[kind]
        nsd.wait_until_idle(self.directory)
        return given


def _data(reply: bytes, name: str) -> frozenset[str]:
    answer = dns.message.from_wire(reply).answer
    return frozenset(
        rdata.to_text().replace(f"{name}.", "@") for rrset in answer for rdata in rrset
    )


class Secondaries:
    """Knot, BIND, NSD and PowerDNS as secondaries; each can be stopped and restarted."""

    def __init__(self, places: Mapping[str, Place]) -> None:
        self.places = places
        self._commands = {}
        for kind, place in places.items():
            self._commands[kind] = secondary_files.command(kind, place)
        self._running: dict[str, Background] = {}

    def start(self, kind: str) -> None:
        """Start one secondary, keeping the zone data from its previous run."""
        log = self.places[kind].directory / f"{kind}.log"
        self._running[kind] = Background(self._commands[kind], log)

    def stop(self, kind: str) -> None:
        """Stop one secondary."""
        self._running[kind].stop()

    def kill(self) -> None:
        """Kill all secondaries."""
        for program in self._running.values():
            program.kill()
