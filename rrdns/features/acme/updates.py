"""Parses, builds and applies dynamic updates (RFC 2136) for ACME challenges.

The DNS-01 challenge (RFC 8555, section 8.4) needs TXT records at `_acme-challenge.HOST`. Updates to
any other record are refused.
"""

import struct
from collections.abc import Collection, Iterable
from dataclasses import replace
from math import ceil
from typing import Final, NamedTuple

from rrdns.dns.message import opt_record
from rrdns.dns.query import HEADER_BYTES, OPCODE_UPDATE, Query, read_name
from rrdns.features.acme.model import LONGEST_SECONDS
from rrdns.model.names import ACME_CHALLENGE, Name
from rrdns.model.rrtypes import CLASS_IN, CNAME, FORMERR, NOERROR, NOTAUTH, REFUSED, SOA, TXT
from rrdns.model.zones import RRset, Zone

LABEL = ACME_CHALLENGE
ADD: Final = CLASS_IN
_REMOVE = 254
_REMOVE_ALL = 255
_TTL_SECONDS = 60
_UDP_BYTES = 1232
# A private EDNS option (RFC 6891, section 9) that marks an update as forwarded by a peer. Its value
# is the records' lifetime in seconds.
_PASSED_ON = 65001
# A host and the RDATA of a TXT record for it.
Text = tuple[Name, bytes]


class Change(NamedTuple):
    """A challenge record to add or delete, depending on `rrclass` (RFC 2136, section 2.5)."""

    host: Name
    rdata: bytes
    rrclass: int = ADD


class Update(NamedTuple):
    """A parsed update; `changes` are in order, and empty unless `rcode` is NOERROR.

    - `seconds`: nonzero only if a peer forwarded the update. Its records then expire after this
      time, and it is not forwarded again.
    - `why`: the reason for a rejection, for the log.
    """

    rcode: int
    zone: Name = b""
    changes: tuple[Change, ...] = ()
    seconds: int = 0
    why: str = ""


def read_update(packet: bytes, query: Query, zone: Zone | None) -> Update:
    """Parse an update that `scan` has validated; `zone` is the local zone that it names."""
    if (query.rrtype, query.rrclass) != (SOA, CLASS_IN):
        return Update(FORMERR, why="the update's zone section is malformed")
    if zone is None or not zone.contents.hosts:
        return Update(
            NOTAUTH,
            why="the update's zone has no MX hosts: check the ACME client's zone setting",
        )
    prerequisites, updates = struct.unpack_from("!2H", packet, 6)
    if prerequisites:
        return Update(REFUSED, why="prerequisites are not supported")
    changes, position = [], HEADER_BYTES + len(query.question)
    for _ in range(updates):
        # An unreadable owner name becomes empty, and is refused below as not being a host.
        owner, at = read_name(packet, position) or (b"", position)
        host = owner.removeprefix(LABEL)
        if host == owner or not takes_texts(zone, host):
            return Update(
                REFUSED,
                why="the name to update must be _acme-challenge.HOST and must not be a CNAME",
            )
        rrtype, rrclass, _ttl, size_bytes = struct.unpack_from("!HHIH", packet, at)
        position = at + 10 + size_bytes
        rdata = packet[at + 10 : position]
        if rrtype != TXT and (rrclass, rrtype) != (_REMOVE_ALL, _REMOVE_ALL):
            return Update(REFUSED, why="only TXT records can be updated")
        # Valid TXT data is exactly one non-empty string.
        is_text = size_bytes > 1 and rdata[0] == size_bytes - 1
        if rrclass not in ((ADD, _REMOVE) if is_text else (_REMOVE_ALL,)):
            return Update(FORMERR, why="the update has a malformed record")
        changes.append(Change(host, rdata, rrclass))
    options = {} if query.edns is None else query.edns.first_options
    seconds = min(int.from_bytes(options.get(_PASSED_ON, b""), "big"), LONGEST_SECONDS)
    return Update(NOERROR, zone.apex, tuple(changes), seconds)


def takes_texts(zone: Zone, host: Name) -> bool:
    """Return whether the zone has this host, with no CNAME at its `_acme-challenge` name."""
    prefix = host.removesuffix(zone.apex)
    return prefix in zone.contents.hosts and CNAME not in zone.contents.rrsets.get(
        LABEL + prefix, {}
    )


def write_update(update: Update, seconds: float, ident: int) -> bytes:
    """Encode an update for forwarding to a peer; its records expire after `seconds`."""
    header = struct.pack("!6H", ident, OPCODE_UPDATE << 11, 1, 0, len(update.changes), 1)
    message = header + update.zone + struct.pack("!2H", SOA, CLASS_IN)
    for host, rdata, rrclass in update.changes:
        ttl_seconds = _TTL_SECONDS if rrclass == ADD else 0
        fields = struct.pack("!HHIH", TXT, rrclass, ttl_seconds, len(rdata))
        message += LABEL + host + fields + rdata
    option = struct.pack("!2HI", _PASSED_ON, 4, ceil(seconds))
    return message + opt_record(_UDP_BYTES, dnssec_ok=False, options=option)


def with_texts(zone: Zone, texts: Collection[Text], gone: Iterable[Text]) -> Zone:
    """Return the zone with the challenge records in `texts` added and those in `gone` removed.

    Returns the same object if nothing changes. The operator's own records at these names are kept.
    """
    rrsets = dict(zone.contents.rrsets)
    for host, rdata in (*gone, *texts):
        if takes_texts(zone, host):
            owner = LABEL + host.removesuffix(zone.apex)
            types = dict(rrsets.pop(owner, {}))
            rdatas = dict.fromkeys((*(types.pop(TXT).rdatas if TXT in types else ()), rdata))
            if (host, rdata) not in texts:
                del rdatas[rdata]
            if rdatas:
                types[TXT] = RRset(TXT, _TTL_SECONDS, tuple(rdatas))
            if types:
                rrsets[owner] = types
    if rrsets == zone.contents.rrsets:
        return zone
    return replace(zone, contents=replace(zone.contents, rrsets=rrsets))
