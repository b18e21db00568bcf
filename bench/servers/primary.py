"""A minimal primary server in this process, with one zone and one record that can be changed."""

import socket
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import dns.flags
import dns.message
import dns.opcode
import dns.rdatatype
import dns.rrset

from bench.loads.messages import framed

_SOA = "ns1.example.com. hostmaster.example.com. {} 3600 900 1209600 60"
_HIGHEST = 250
_HEADER_BYTES = 12


class Primary:
    """Serves AXFR and IXFR for `zone` on a port of 127.0.0.1, and sends NOTIFY after a change.

    The last byte of the address of `www` is the serial. Responses are built before the NOTIFY is
    sent, because building them here is slower than in a real primary.
    """

    def __init__(self, zone: str) -> None:
        self.zone = zone
        self.serial = 1
        self._answers = self._made(1)
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listening.getsockname()[1]

    def change(self, port: int) -> tuple[str, float]:
        """Change the record, and send a NOTIFY to the server on `port`.

        Returns the new address, and the monotonic time of the NOTIFY.
        """
        before, self.serial = self.serial, self.serial % _HIGHEST + 1
        self._answers = self._made(before)
        notify = dns.message.make_query(self.zone, "SOA", use_edns=False)
        notify.set_opcode(dns.opcode.NOTIFY)
        notify.flags |= dns.flags.AA
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as telling:
            told = notify.to_wire()
            told_at = time.monotonic()
            telling.sendto(told, ("127.0.0.1", port))
        return _address(self.serial), told_at

    def answer(self) -> None:
        """Answer one transfer after the other until the socket is closed."""
        while True:
            try:
                connection, _ = self._listening.accept()
            except OSError:
                return
            with connection, connection.makefile("rb") as stream:
                query = stream.read(int.from_bytes(stream.read(2), "big"))
                at = _HEADER_BYTES + len(self.zone) + 2
                answer = self._answers[int.from_bytes(query[at : at + 2], "big")]
                connection.sendall(framed(query[:2] + answer[2:]))

    def close(self) -> None:
        """Stop accepting transfers."""
        self._listening.shutdown(socket.SHUT_RDWR)
        self._listening.close()

    def _made(self, before: int) -> dict[int, bytes]:
        """Return the responses by query type; the IXFR has the changes since serial `before`."""
        new, old = (self._record("@", "SOA", _SOA.format(each)) for each in (self.serial, before))
        names = self._record("@", "NS", "ns1.example.com.")
        records = {
            "IXFR": [new, old, self._website(before), new, self._website(self.serial), new],
            "AXFR": [new, names, self._website(self.serial), new],
        }
        found = {}
        for rrtype, answer in records.items():
            reply = dns.message.make_response(dns.message.make_query(self.zone, rrtype))
            reply.answer = answer
            found[int(dns.rdatatype.from_text(rrtype))] = reply.to_wire()
        return found

    def _website(self, serial: int) -> dns.rrset.RRset:
        return self._record("www", "A", _address(serial))

    def _record(self, owner: str, rrtype: str, text: str) -> dns.rrset.RRset:
        name = f"{self.zone}." if owner == "@" else f"{owner}.{self.zone}."
        return dns.rrset.from_text(name, 300, "IN", rrtype, text)


def _address(serial: int) -> str:
    return f"192.0.2.{serial}"


@contextmanager
def primaries(zones: Sequence[str]) -> Iterator[list[Primary]]:
    """Run one primary for each of the zones."""
    found = [Primary(zone) for zone in zones]
    threads = [threading.Thread(target=one.answer, daemon=True) for one in found]
    for thread in threads:
        thread.start()
    try:
        yield found
    finally:
        for one in found:
            one.close()
