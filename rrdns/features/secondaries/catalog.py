"""Builds the catalog zone (RFC 9432) that lists all zones and filtered domains.

A member's label is a hash of its name, so it is stable across changes and restarts.
"""

import struct
from collections.abc import Collection, Iterable, Iterator
from hashlib import blake2b

from rrdns.features.secondaries.model import Catalog
from rrdns.features.secondaries.streams import encode
from rrdns.model.names import ROOT, Name, Prefix
from rrdns.model.rrtypes import CLASS_IN, NS, PTR, SOA, TXT
from rrdns.model.zones import RRset

ZONES = b"\x05zones"
_GROUP = b"\x05group"
VERSION = b"\x07version"
_INVALID = b"\x07invalid" + ROOT
_DIGEST_BYTES = 12
_LABEL_LENGTH = bytes([2 * _DIGEST_BYTES])
_TTL_SECONDS = 0
REFRESH_SECONDS = 600


def soa(serial: int) -> RRset:
    """Return the SOA of a catalog; MNAME and RNAME are "invalid.", as they are never used."""
    # Refresh, retry, expire and minimum: RFC 9432's example, but refreshed more often.
    timers = struct.pack("!5I", serial, REFRESH_SECONDS, 60, 2147483646, 0)
    return RRset(SOA, _TTL_SECONDS, (_INVALID + _INVALID + timers,))


def digest(name: Name) -> bytes:
    """Return the hash of a member's name for its label."""
    return blake2b(name, digest_size=_DIGEST_BYTES).digest()


def weight(names: Iterable[Name]) -> int:
    """Return the sum of the names' hashes: their contribution to the catalog fingerprint."""
    return sum(int.from_bytes(digest(name), "big") for name in names)


def fingerprint(catalog: Catalog, names: Iterable[Name]) -> int:
    """Return a hash of a catalog's contents that does not depend on the members' order."""
    own = digest(catalog.name + (catalog.group or "").encode())
    return int.from_bytes(own, "big") + weight(names)


def listed(zones: Collection[Name], domains: Collection[Name]) -> Iterator[Name]:
    """Yield each catalog member once: all zones, then the domains that are not also zones.

    A name can be both a hosted zone and a listed domain.
    """
    covered = {name for name in zones if name in domains}
    yield from zones
    yield from (name for name in domains if name not in covered) if covered else domains


def member(name: Name, group: str | None) -> Iterator[tuple[Prefix, RRset]]:
    """Yield the records of one member (RFC 9432, sections 4.1 and 4.3.2)."""
    owner = _label(name) + ZONES
    yield owner, RRset(PTR, _TTL_SECONDS, (name,))
    if group is not None:
        yield _GROUP + owner, RRset(TXT, _TTL_SECONDS, (_string(group.encode()),))


def encoded(names: Iterable[Name], group: str | None, apex: bytes) -> Iterator[bytes]:
    """Yield a catalog's records except the SOA in wire format."""
    yield from encode(b"", RRset(NS, _TTL_SECONDS, (_INVALID,)), apex)
    yield from encode(VERSION, RRset(TXT, _TTL_SECONDS, (b"\x012",)), apex)
    # The same records as `member` gives, without an RRset for each: there may be a million.
    pointer = ZONES + apex + struct.pack("!HHI", PTR, CLASS_IN, _TTL_SECONDS)
    text = RRset(TXT, _TTL_SECONDS, () if group is None else (_string(group.encode()),))
    grouped = b"".join(encode(ZONES, text, apex))
    for name in names:
        label = _label(name)
        yield label + pointer + len(name).to_bytes(2, "big") + name
        if grouped:
            yield _GROUP + label + grouped


def _label(name: Name) -> bytes:
    return _LABEL_LENGTH + digest(name).hex().encode()


def _string(text: bytes) -> bytes:
    return bytes([len(text)]) + text
