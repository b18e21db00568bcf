"""Answers transfer requests, TSIG-signed queries and queries for the catalog's SOA.

A signed query of any other kind is passed to the ordinary responder, and the reply is signed.
"""

import ipaddress
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import partial

from rrdns.dns.lookup import Rotation
from rrdns.dns.message import Reply, opt_record
from rrdns.dns.options import QueryContext, Transport, reply_options
from rrdns.dns.query import (
    HEADER_BYTES,
    OPCODE_NOTIFY,
    OPCODE_QUERY,
    OPCODE_UPDATE,
    OPTION_EXPIRE,
    Query,
    read_name,
)
from rrdns.dns.responder import encode_response, respond_to
from rrdns.dns.tsig import ERROR_MNEMONICS, Chain, check, refuse
from rrdns.features.acme.updates import Update, read_update
from rrdns.features.dnssec.rrsets import signature_of
from rrdns.features.primaries.notify import judge, why_ignored
from rrdns.features.secondaries import catalog, streams
from rrdns.features.secondaries.contents import records, soa_of, zone_at
from rrdns.features.secondaries.differences import serial_of, since
from rrdns.features.secondaries.model import NO_CHANGES, Journal, Transfers, TsigKey
from rrdns.features.secondaries.peer_versions import VERSION_TYPE, rdata_of, version_of
from rrdns.model.names import Name
from rrdns.model.rrtypes import (
    AXFR,
    CLASS_IN,
    FORMERR,
    IXFR,
    NOERROR,
    NOTAUTH,
    REFUSED,
    SERVFAIL,
    SOA,
)
from rrdns.model.serials import is_newer
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import RRset

_KINDS = {AXFR: "axfr", IXFR: "ixfr", SOA: "soa"}
_SOA_NUMBERS_BYTES = 20


@dataclass(frozen=True, slots=True)
class TransferOutcome:
    """The outcome of a transfer request, for logs and metrics.

    - `kind`: the type of response sent. For a refused request, it is the type requested.
    - `result`: ``ok``, or the reason for the refusal.
    - `serial`: the serial sent.
    - `is_question`: the client received only the SOA, and may still have an older version.
    """

    kind: str
    result: str
    zone: Name
    serial: int = 0
    key: TsigKey | None = None
    is_question: bool = False


@dataclass(frozen=True, slots=True)
class Answer:
    """A response as lazily generated messages; `chain` signs them in order.

    - `notified`: the zone, if the request was a NOTIFY.
    - `ignored`: the reason, if that NOTIFY was rejected.
    - `update`: a dynamic update. There are no messages then: the caller applies the update and
      calls `updated`.
    - `rejected_key`: the key name and the reason, if an update was refused because of its key.
    """

    messages: Iterator[bytes]
    chain: Chain | None = None
    report: TransferOutcome | None = None
    notified: Name | None = None
    ignored: str | None = None
    update: Update | None = None
    rejected_key: tuple[Name, str] | None = None


@dataclass(frozen=True, slots=True)
class _Source:
    """A zone to transfer; `records` lazily yields its encoded records except the SOA.

    `withheld` is the reason why the zone cannot be transferred at present, if any.
    """

    soa: RRset
    records: Iterable[bytes]
    journal: Journal = NO_CHANGES
    withheld: str | None = None


def concerns(query: Query, snapshot: Snapshot, client: bytes = bytes(4)) -> bool:
    """Return whether a query must go to `answer` instead of the ordinary responder."""
    transfers = snapshot.transfers
    if query.opcode == OPCODE_NOTIFY and snapshot.feeds:
        return query.error is None
    if transfers is None or query.error is not None:
        return False
    if query.tsig_at or _is_transfer_request(query, transfers):
        return True
    return _refreshes(query, snapshot, client, None)


def _is_transfer_request(query: Query, transfers: Transfers) -> bool:
    if query.opcode != OPCODE_QUERY or query.rrclass != CLASS_IN or not query.question:
        return False
    if query.rrtype == SOA:
        return transfers.catalog is not None and query.name == transfers.catalog.name
    return query.rrtype in (AXFR, IXFR)


def answer(
    packet: bytes,
    query: Query,
    snapshot: Snapshot,
    context: QueryContext,
    unix_now: int,
    *,
    rotation: Rotation,
    is_busy: bool = False,
) -> Answer:
    """Answer a query for which `concerns` returned True (RFC 5936, 1995 and 8945).

    `is_busy` means that the client has reached its limit of concurrent transfers. It then gets only
    responses that fit in one message, such as a small zone.
    """
    transfers = snapshot.transfers or Transfers()
    wants_zone = _is_transfer_request(query, transfers)
    chain: Chain | None = None
    if query.tsig_at:
        checked = check(packet, query.tsig_at, transfers.keys, unix_now)
        if checked is None:
            return _refused(query, snapshot, context, FORMERR, "formerr", wants_zone=wants_zone)
        if checked.error:
            why = ERROR_MNEMONICS[checked.error].lower()
            # Report failed SOA queries too: a secondary sends one before each transfer, and gives
            # up if it fails.
            gets_notify = wants_zone or (query.opcode == OPCODE_QUERY and query.rrtype == SOA)
            refusal = _refused(
                query, snapshot, context, NOTAUTH, why, chain=checked.chain, wants_zone=gets_notify
            )
            signed = (refuse(message, checked, unix_now) for message in refusal.messages)
            if query.opcode == OPCODE_NOTIFY:
                return Answer(signed, None, None, query.name, f"its key does not match: {why}")
            if query.opcode == OPCODE_UPDATE:
                return Answer(signed, rejected_key=(checked.tsig.key, why))
            return Answer(signed, None, refusal.report)
        chain = checked.chain
    if query.opcode == OPCODE_NOTIFY and snapshot.feeds:
        return _notified(query, snapshot, context, chain)
    if query.opcode == OPCODE_UPDATE and chain is not None and chain.key == transfers.acme:
        update = read_update(packet, query, snapshot.zones.get(query.name))
        return Answer(iter(()), chain, update=update)
    key = None if chain is None else chain.key
    if wants_zone or _refreshes(query, snapshot, context.client, key):
        return _zone(packet, query, snapshot, context, chain, is_busy=is_busy)
    if (version := _version(query, snapshot, key)) is not None:
        return Answer(streams.messages(query, version, b""), chain)
    reserved = 0 if chain is None else chain.octets
    reply = respond_to(query, snapshot, context, rotation=rotation, reserved_bytes=reserved)
    if query.opcode == OPCODE_UPDATE and chain is not None:
        return Answer(iter([reply]), chain, rejected_key=(chain.key.name, "otherkey"))
    return Answer(iter([reply]), chain)


def updated(
    query: Query, snapshot: Snapshot, context: QueryContext, chain: Chain, rcode: int, unix_now: int
) -> bytes:
    """Return the signed response to a dynamic update that ended with `rcode`."""
    return chain.sign(
        encode_response(query, Reply(rcode), snapshot, context, chain.octets), unix_now
    )


def _notified(
    query: Query, snapshot: Snapshot, context: QueryContext, chain: Chain | None
) -> Answer:
    """Answer a NOTIFY (RFC 1996, section 3)."""
    rcode = judge(query, snapshot, context.client, None if chain is None else chain.key)
    reply = encode_response(query, Reply(rcode, authoritative=rcode == NOERROR), snapshot, context)
    if query.rrtype != SOA:
        return Answer(iter([reply]), chain)
    ignored = None if rcode == NOERROR else why_ignored(query.name, snapshot)
    return Answer(iter([reply]), chain, notified=query.name, ignored=ignored)


def _version(query: Query, snapshot: Snapshot, key: TsigKey | None) -> Iterator[bytes] | None:
    """Return the encoded answer if a peer asks for a zone's version with a secondary's key."""
    keys = (entry.key for entry in (snapshot.transfers or Transfers()).secondaries)
    if query.rrtype != VERSION_TYPE or key is None or key not in keys:
        return None
    version = version_of(snapshot, query.name)
    if version is None:
        return None
    return streams.encode(b"", RRset(VERSION_TYPE, 0, (rdata_of(version),)), streams.TO_QUESTION)


def _refreshes(query: Query, snapshot: Snapshot, client: bytes, key: TsigKey | None) -> bool:
    """Return whether this is an authorized secondary's SOA query that needs a special reply.

    There are two such cases. For a signed filtered domain, secondaries get the serial of the newest
    signatures instead of the profile's shared serial. A query with the EDNS EXPIRE option (RFC
    7314) needs that option in the reply.
    """
    if query.opcode != OPCODE_QUERY or query.rrtype != SOA or query.rrclass != CLASS_IN:
        return False
    place = zone_at(snapshot, query.name)
    is_signed = place is not None and place.signed is not None and query.name in snapshot.domains
    if place is not None and query.edns is not None and key is not None:
        is_signed |= OPTION_EXPIRE in query.edns.first_options
    transfers = snapshot.transfers
    return is_signed and transfers is not None and may_transfer(transfers, client, key, b"")


def _refused(
    query: Query,
    snapshot: Snapshot,
    context: QueryContext,
    rcode: int,
    why: str,
    chain: Chain | None = None,
    *,
    wants_zone: bool = True,
) -> Answer:
    reply = encode_response(query, Reply(rcode), snapshot, context)
    key = None if chain is None else chain.key
    report = TransferOutcome(_KINDS[query.rrtype], why, query.name, key=key) if wants_zone else None
    return Answer(iter([reply]), chain, report)


def may_transfer(transfers: Transfers, client: bytes, key: TsigKey | None, zone: Name) -> bool:
    """Return whether an entry of `secondaries` allows this client and key to transfer a zone.

    The catalog reveals all customers' domains, so it always requires a TSIG key.
    """
    address = ipaddress.ip_address(client)
    needs_key = transfers.catalog is not None and transfers.catalog.name == zone
    return any(
        address in entry.network and (not needs_key if entry.key is None else entry.key == key)
        for entry in transfers.secondaries
    )


def _zone(
    packet: bytes,
    query: Query,
    snapshot: Snapshot,
    context: QueryContext,
    chain: Chain | None,
    *,
    is_busy: bool,
) -> Answer:
    transfers = snapshot.transfers
    assert transfers is not None  # noqa: S101
    refused = partial(_refused, query, snapshot, context, chain=chain)
    key = None if chain is None else chain.key
    if not may_transfer(transfers, context.client, key, query.name):
        return refused(REFUSED, "refused")
    source = _source(query, snapshot)
    if source is None:
        return refused(NOTAUTH, "notauth")
    if query.rrtype == AXFR and context.transport is Transport.UDP:
        return refused(REFUSED, "udp")
    if source.withheld is not None:
        return refused(SERVFAIL, source.withheld)
    copies = snapshot.peer_copies
    if query.rrtype != SOA and copies.has_later_zone(snapshot, query.name, context.client):
        return refused(SERVFAIL, "outdated")
    serial = serial_of(source.soa.rdatas[0])
    apex = streams.apex_reference(query.question, query.name)
    opt = _opt(query, snapshot, context, source.soa)
    if query.rrtype == SOA:
        report = TransferOutcome("soa", "ok", query.name, serial, key, is_question=True)
        rows = _soa_answer(query, snapshot, source.soa, apex)
        return Answer(streams.messages(query, rows, opt), chain, report)
    client_serial = _known_serial(packet, query) if query.rrtype == IXFR else None
    if query.rrtype == IXFR and client_serial is None:
        return refused(FORMERR, "formerr")
    kind, sent = "axfr", streams.whole(source.soa, source.records, apex)
    if client_serial is not None:
        changes = since(source.journal, client_serial, source.soa.rdatas[0])
        is_catalog = query.name == snapshot.catalog_name
        has_other_base = is_catalog and copies.has_other_catalog(client_serial, context.client)
        if not is_newer(serial, client_serial) or context.transport is Transport.UDP:
            # Send only the SOA: either the client is up to date, or it used UDP and must retry over
            # TCP (RFC 1995, section 2).
            kind, sent = "soa", streams.encode(b"", source.soa, apex)
        elif changes is not None and not has_other_base:
            kind, sent = "ixfr", streams.incremental(source.soa, changes, apex)
    messages = streams.messages(query, sent, opt)
    if is_busy:
        first, more = next(messages), next(messages, None)
        if more is not None:
            return refused(SERVFAIL, "busy")
        messages = iter((first,))
    is_question = kind == "soa" and client_serial is not None and is_newer(serial, client_serial)
    report = TransferOutcome(kind, "ok", query.name, serial, key, is_question)
    return Answer(messages, chain, report)


def _soa_answer(query: Query, snapshot: Snapshot, soa: RRset, apex: bytes) -> Iterator[bytes]:
    """Yield the encoded SOA, and its signatures for a query with the DO bit.

    PowerDNS compares them with its own, and a validating resolver may share a secondary's address.
    """
    yield from streams.encode(b"", soa, apex)
    place = zone_at(snapshot, query.name)
    if place is not None and place.signed is not None and query.edns and query.edns.dnssec_ok:
        yield from streams.encode(b"", signature_of(place, place.signed, b"", soa), apex)


def _opt(query: Query, snapshot: Snapshot, context: QueryContext, soa: RRset) -> bytes:
    if query.edns is None:
        return b""
    left = snapshot.left_seconds(query.name)
    expire = int.from_bytes(soa.rdatas[0][-8:-4], "big") if left is None else left
    options = reply_options(query.edns, snapshot, context, expire_seconds=expire)
    return opt_record(snapshot.udp_payload, dnssec_ok=query.edns.dnssec_ok, options=options)


def _source(query: Query, snapshot: Snapshot) -> _Source | None:
    apex = query.name
    reference = streams.apex_reference(query.question, apex)
    listing = snapshot.listing
    if listing is not None and listing.catalog.name == apex:
        members = catalog.listed(snapshot.zones, snapshot.domains)
        rows = catalog.encoded(members, listing.catalog.group, reference)
        return _Source(catalog.soa(listing.serial), rows, listing.journal)
    place = zone_at(snapshot, apex)
    if place is None:
        return None
    rows = (
        row
        for owner, rrset in records(snapshot, place)
        for row in streams.encode(owner, rrset, reference)
    )
    withheld = "withheld" if place.withheld else "expired" if place.contents.is_partial else None
    return _Source(soa_of(snapshot, place), rows, snapshot.journals.get(apex, NO_CHANGES), withheld)


def _known_serial(packet: bytes, query: Query) -> int | None:
    """Return the client's serial from an IXFR's authority section (RFC 1995, section 3)."""
    parsed = read_name(packet, HEADER_BYTES + len(query.question))
    answers, authorities = struct.unpack_from("!2H", packet, 6)
    if answers or not authorities or parsed is None:
        return None
    owner, position = parsed
    rrtype, _class, _ttl, size_bytes = struct.unpack_from("!HHIH", packet, position)
    if owner != query.name or rrtype != SOA or size_bytes < _SOA_NUMBERS_BYTES:
        return None
    end = position + 10 + size_bytes
    return int.from_bytes(packet[end - _SOA_NUMBERS_BYTES : end - _SOA_NUMBERS_BYTES + 4], "big")
