"""Asks authoritative servers from a namespace, and validates their answers against DS records.

Parsing and validation are cached by the bytes of the replies, which rarely change between polls.
"""

import warnings
from contextlib import suppress
from functools import cache
from typing import NamedTuple

import dns.flags
import dns.message
import dns.rcode
import dns.rdata
import dns.rrset

from support.machines.netns import Namespace

with warnings.catch_warnings():
    # Importing dns.dnssec warns about deprecated algorithms, which these tests do not use.
    warnings.simplefilter("ignore")
    import dns.dnssec


class BadAnswerError(Exception):
    """A validating resolver would get no usable answer from this server."""


class Validated(NamedTuple):
    """The RDATA of an answer, and the unix times between which all its signatures are valid."""

    values: frozenset[str]
    inception: int
    expiration: int


class Client:
    """Sends queries with the DO bit from a namespace."""

    def __init__(self, network: Namespace) -> None:
        self._socket = network.open_socket()
        self._socket.settimeout(2)

    def close(self) -> None:
        """Close the socket."""
        self._socket.close()

    def ask(self, server: str, name: str, rrtype: str) -> bytes:
        """Return a server's reply; raises BadAnswerError without one."""
        query, wire = _query(name, rrtype)
        self._socket.sendto(wire, (server, 53))
        with suppress(TimeoutError):
            while True:
                reply, (sender, _) = self._socket.recvfrom(4096)
                if sender == server and query.is_response(_parsed(reply)):
                    return reply
        raise BadAnswerError(f"no reply for {rrtype}")


@cache
def _query(name: str, rrtype: str) -> tuple[dns.message.Message, bytes]:
    query = dns.message.make_query(name, rrtype, want_dnssec=True, flags=0)
    return query, query.to_wire()


@cache
def _parsed(reply: bytes) -> dns.message.Message:
    return dns.message.from_wire(reply)


def signed_answer(wire: bytes) -> tuple[dns.rrset.RRset, dns.rrset.RRset]:
    """Return the RRset that answers the question, and its signatures; raises BadAnswerError."""
    reply = _parsed(wire)
    (question,) = reply.question
    place = reply.answer, question.name, "IN"
    rrset = reply.get_rrset(*place, question.rdtype)
    signatures = reply.get_rrset(*place, "RRSIG", question.rdtype)
    if not (rrset and signatures and reply.flags & dns.flags.AA):
        raise BadAnswerError(f"no signed answer to {question}: {dns.rcode.to_text(reply.rcode())}")
    return rrset, signatures


@cache
def validate(answer: bytes, keys: bytes, anchors: tuple[str, ...]) -> Validated:
    """Validate an answer with each DS in `anchors` alone; raises BadAnswerError.

    `keys` is the reply to the zone's DNSKEY query.
    """
    rrset, signatures = signed_answer(answer)
    dnskeys, key_signatures = signed_answer(keys)
    zone, every = dnskeys.name, [*signatures, *key_signatures]
    inception = max(each.inception for each in every)
    try:
        for anchor in anchors:
            ds = dns.rdata.from_text("IN", "DS", anchor)
            trusted = [key for key in dnskeys if dns.dnssec.make_ds(zone, key, "SHA256") == ds]
            if not trusted:
                raise BadAnswerError(f"no key for the DS {ds.key_tag}")
            entry = dns.rrset.from_rdata_list(zone, 0, trusted)
            dns.dnssec.validate(dnskeys, key_signatures, {zone: entry}, now=inception)
        dns.dnssec.validate(rrset, signatures, {zone: dnskeys}, now=inception)
    except dns.dnssec.ValidationFailure as error:
        raise BadAnswerError(str(error)) from None
    values = frozenset(rdata.to_text() for rdata in rrset)
    return Validated(values, inception, min(each.expiration for each in every))
