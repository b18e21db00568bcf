"""Test zones with secondaries, and helpers to send their requests; dnspython checks replies."""

import ipaddress
import time
from dataclasses import replace

import dns.flags
import dns.message
import dns.rcode
import dns.rrset
import dns.tsig
import dns.update

from rrdns.dns.options import QueryContext, Transport
from rrdns.dns.query import scan
from rrdns.features.secondaries import catalog
from rrdns.features.secondaries.model import (
    Catalog,
    Change,
    Journal,
    Listing,
    Secondary,
    Transfers,
    TsigKey,
)
from rrdns.features.secondaries.requests import Answer, answer, concerns
from rrdns.model.names import from_text
from rrdns.model.snapshot import Snapshot
from support.worlds.tables import CONFIGURATION, snapshot_of

FLEET = TsigKey(from_text("fleet"), "hmac-sha256", b"f" * 32)
OTHER = TsigKey(from_text("other"), "hmac-sha256", b"o" * 32)
CATALOG = Catalog(from_text("catalog.example.com"))
APEX = from_text("example.com")
ADDRESS = "198.51.100.54"


def listing() -> Listing:
    """Return a catalog zone at serial 9, whose journal adds one member since serial 8."""
    before, after = (catalog.soa(serial).rdatas[0] for serial in (8, 9))
    added = tuple(catalog.member(from_text("customer.test"), None))
    return Listing(CATALOG, 9, 0, Journal((Change(before, after, (), added),), 1))


def world(*secondaries: Secondary, catalog: Catalog | None = CATALOG) -> Snapshot:
    if not secondaries:
        secondaries = (Secondary(ipaddress.ip_network(ADDRESS), FLEET),)
    keys = {key.name: key for key in (FLEET, OTHER)}
    return replace(
        snapshot_of(CONFIGURATION),
        transfers=Transfers(keys, secondaries, catalog),
        listing=None if catalog is None else listing(),
    )


def ask(
    snapshot: Snapshot,
    message: dns.message.Message,
    key: TsigKey | None = FLEET,
    *,
    client: str = ADDRESS,
    tcp: bool = True,
    busy: bool = False,
    change: object = None,
) -> tuple[Answer, list[dns.message.Message]]:
    """Return the answer and its messages, whose signatures dnspython has checked."""
    if key is not None:
        message.use_tsig(
            dns.tsig.Key(dns.name.from_wire(key.name, 0)[0], key.secret, key.algorithm)
        )
    packet = message.to_wire()
    query = scan(packet)
    assert query is not None
    assert concerns(query, snapshot, ipaddress.ip_address(client).packed)
    transport = Transport.TCP if tcp else Transport.UDP
    query_context = QueryContext(transport, ipaddress.ip_address(client).packed)
    found = answer(
        packet,
        query,
        snapshot,
        query_context,
        int(time.time()),
        rotation=lambda *_: 0,
        is_busy=busy,
    )
    read, context = [], None
    for wire in found.messages:
        signed = wire if found.chain is None else found.chain.sign(wire, int(time.time()))
        reply = dns.message.from_wire(
            signed,
            keyring=message.keyring if found.chain else None,
            request_mac=message.mac if found.chain else b"",
            multi=True,
            tsig_ctx=context,
            one_rr_per_rrset=True,
            ignore_trailing=False,
        )
        context = reply.tsig_ctx
        assert reply.id == message.id
        read.append(reply)
    return found, read


def axfr(name: str = "example.com") -> dns.message.Message:
    return dns.message.make_query(name, "AXFR", use_edns=False)


def ixfr(serial: int, name: str = "example.com", rrtype: str = "SOA") -> dns.message.Message:
    query = dns.message.make_query(name, "IXFR", use_edns=False)
    data = f". . {serial} 0 0 0 0" if rrtype == "SOA" else "a.b.c.d.e.f.g.h.i.j.k."
    query.authority.append(dns.rrset.from_text(f"{name}.", 0, "IN", rrtype, data))
    return query


def rcode(messages: list[dns.message.Message]) -> str:
    return dns.rcode.to_text(messages[0].rcode())
