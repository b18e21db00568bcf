"""A fake resolver on loopback that answers from a list of records, and counts its queries."""

import socket
import threading
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import dns.message
import dns.rcode
import dns.rrset
import pytest

from rrdns.dns.client.resolver import DnsClient
from rrdns.dns.query import is_self_check
from rrdns.model.endpoints import Endpoint
from support.waiting import join


class FakeResolver:
    """Answers NOERROR with the records that match the name and type, if there are any.

    RRSIGs are returned with the records that they cover. Names in `missing` get NXDOMAIN, in
    `failing` SERVFAIL, in `refusing` REFUSED, and in `silent` no reply. `authority` holds the
    records of the authority section. `kinds` has the type of each query, and whether it was a
    self-check.
    """

    def __init__(self, records: Sequence[str]) -> None:
        self.authority: list[dns.rrset.RRset] = []
        self.missing: set[str] = set()
        self.failing: set[str] = set()
        self.refusing: set[str] = set()
        self.silent: set[str] = set()
        self.asked: Counter[str] = Counter()
        self.kinds: list[tuple[int, bool]] = []
        self._records = [dns.rrset.from_text(*_parted(record)) for record in records]
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind(("127.0.0.1", 0))
        self.endpoint = Endpoint(*self._socket.getsockname())

    def serve(self) -> None:
        """Answer until an empty datagram comes."""
        with self._socket:
            while True:
                packet, client = self._socket.recvfrom(4096)
                if not packet:
                    return
                query = dns.message.from_wire(packet)
                name = query.question[0].name.to_text()
                self.asked[name] += 1
                self.kinds.append((query.question[0].rdtype, is_self_check(packet)))
                if name not in self.silent:
                    self._socket.sendto(self._reply(query, name).to_wire(), client)

    def _reply(self, query: dns.message.Message, name: str) -> dns.message.Message:
        reply = dns.message.make_response(query, recursion_available=True)
        (question,) = query.question
        reply.answer += [
            rrset
            for rrset in self._records
            if rrset.name == question.name
            and (rrset.rdtype in (question.rdtype, 5) or rrset.covers == question.rdtype)
        ]
        reply.authority += self.authority
        if name in self.missing:
            reply.set_rcode(dns.rcode.NXDOMAIN)
        if name in self.failing:
            reply.answer = []
            reply.set_rcode(dns.rcode.SERVFAIL)
        if name in self.refusing:
            reply.set_rcode(dns.rcode.REFUSED)
        return reply

    def shorten_silence(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Make a DnsClient give up quickly on a silent name, and wait long for any other."""
        send = DnsClient._send

        def with_timeout(client, question, rrtype, where, _seconds):
            name = dns.message.from_wire(question).question[0].name.to_text()
            is_silent = where == self.endpoint and name in self.silent
            return send(client, question, rrtype, where, 0.05 if is_silent else 60.0)

        monkeypatch.setattr(DnsClient, "_send", with_timeout)

    def clear(self) -> None:
        """Forget all records."""
        self._records = []

    def stop(self) -> None:
        """Make `serve` return."""
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as waker:
            waker.sendto(b"", self.endpoint[:2])


def _parted(record: str) -> tuple[str, int, str, str, str]:
    name, ttl, rrtype, data = record.split(" ", 3)
    return name, int(ttl), "IN", rrtype, data


@contextmanager
def fake_resolver(*records: str) -> Iterator[FakeResolver]:
    """Run a resolver while the block runs; a record is like ``a.test. 3600 MX 10 b.test.``."""
    resolver = FakeResolver(records)
    thread = threading.Thread(target=resolver.serve, daemon=True)
    thread.start()
    try:
        yield resolver
    finally:
        resolver.stop()
        join(thread)
