"""What a dynamic update asks for (RFC 2136), as far as it is about certificates.

ACME's DNS-01 challenge (RFC 8555, section 8.4) wants TXT records at `_acme-challenge.HOST`. An
update can change nothing else.
"""

import struct
from collections.abc import Collection, Iterable
from dataclasses import replace
from math import ceil
from typing import Final, NamedTuple

from rrdns.dns.message import opt_record
from rrdns.dns.query import HEADER_OCTETS, OPCODE_UPDATE, Query, read_name
from rrdns.model.names import Name
from rrdns.model.rrtypes import CLASS_IN, CNAME, FORMERR, NOERROR, NOTAUTH, REFUSED, SOA, TXT
from rrdns.model.zones import RRset, Zone

LABEL = b"\x0f_acme-challenge"
ADD: Final = CLASS_IN
_REMOVE = 254
_REMOVE_ALL = 255
_TTL_SECONDS = 60
# An authority issues a certificate within minutes; what nobody removes ends by itself.
LONGEST_SECONDS: Final = 3600.0
_UDP_OCTETS = 1232
# For local use (RFC 6891, section 9): another server passes this on, for so many seconds.
_PASSED_ON = 65001
# A host and the RDATA of a TXT record for it.
Text = tuple[Name, bytes]


class Change(NamedTuple):
    """A TXT record that comes to a host or leaves it, as its class says (RFC 2136, section 2.5)."""

    host: Name
    rdata: bytes
    rrclass: int = ADD


class Update(NamedTuple):
    """The changes of an update in their order; with an `rcode` but NOERROR there are none.

    With `seconds`, another server passes it on: its texts end then, and nobody else is to be told.
    `why` says what is wrong, for the log.
    """

    rcode: int
    zone: Name = b""
    changes: tuple[Change, ...] = ()
    seconds: int = 0
    why: str = ""


def read_update(packet: bytes, query: Query, zone: Zone | None) -> Update:
    """Read an update that `scan` has found well-formed; `zone` is the one of ours that it names."""
    if (query.rrtype, query.rrclass) != (SOA, CLASS_IN):
        return Update(FORMERR, why="its zone section names no zone")
    if zone is None or not zone.contents.hosts:
        return Update(NOTAUTH, why="this is no zone with hosts")
    prerequisites, updates = struct.unpack_from("!2H", packet, 6)
    if prerequisites:
        return Update(REFUSED, why="it has prerequisites")
    changes, position = [], HEADER_OCTETS + len(query.question)
    for _ in range(updates):
        # A name whose pointers lead nowhere is that of no host.
        owner, at = read_name(packet, position) or (b"", position)
        host = owner.removeprefix(LABEL)
        if host == owner or not takes_texts(zone, host):
            return Update(REFUSED, why="it is not about _acme-challenge of a host without a CNAME")
        rrtype, rrclass, _ttl, octets = struct.unpack_from("!HHIH", packet, at)
        position = at + 10 + octets
        rdata = packet[at + 10 : position]
        if rrtype != TXT and (rrclass, rrtype) != (_REMOVE_ALL, _REMOVE_ALL):
            return Update(REFUSED, why="it is about other records than TXT")
        # A text is a single string that is not empty.
        is_text = octets > 1 and rdata[0] == octets - 1
        if rrclass not in ((ADD, _REMOVE) if is_text else (_REMOVE_ALL,)):
            return Update(FORMERR, why="one of its records is malformed")
        changes.append(Change(host, rdata, rrclass))
    options = {} if query.edns is None else query.edns.first_options
    seconds = int.from_bytes(options.get(_PASSED_ON, b""), "big")
    return Update(NOERROR, zone.apex, tuple(changes), seconds)


def takes_texts(zone: Zone, host: Name) -> bool:
    """Return whether a zone has this host, and no CNAME that leads its challenges elsewhere."""
    prefix = host.removesuffix(zone.apex)
    return prefix in zone.contents.hosts and CNAME not in zone.contents.rrsets.get(
        LABEL + prefix, {}
    )


def write_update(update: Update, seconds: float, ident: int) -> bytes:
    """Return the message that passes an update on to another server; its texts end in `seconds`."""
    header = struct.pack("!6H", ident, OPCODE_UPDATE << 11, 1, 0, len(update.changes), 1)
    message = header + update.zone + struct.pack("!2H", SOA, CLASS_IN)
    for host, rdata, rrclass in update.changes:
        ttl_seconds = _TTL_SECONDS if rrclass == ADD else 0
        fields = struct.pack("!HHIH", TXT, rrclass, ttl_seconds, len(rdata))
        message += LABEL + host + fields + rdata
    option = struct.pack("!2HI", _PASSED_ON, 4, ceil(seconds))
    return message + opt_record(_UDP_OCTETS, dnssec_ok=False, options=option)


def with_texts(zone: Zone, texts: Collection[Text], gone: Iterable[Text]) -> Zone:
    """Return a zone with the texts of its hosts, and without those that are gone.

    Where nothing changes, that is the same one. The operator's own records at these names stay.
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
