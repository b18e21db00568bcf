"""One version of a transferred zone, and its compact serialization."""

import struct
from collections.abc import Iterator
from dataclasses import dataclass

from rrdns.features.secondaries.differences import Rrsets, serial_of
from rrdns.model.names import Prefix
from rrdns.model.rrtypes import SOA
from rrdns.model.zones import RRset

_HEAD = struct.Struct("!BHIH")


@dataclass(frozen=True, slots=True)
class Timers:
    """The SOA timers for secondaries, each at least one second (RFC 1035, section 3.3.13)."""

    refresh_seconds: int
    retry_seconds: int
    expire_seconds: int


@dataclass(frozen=True, slots=True)
class ZoneVersion:
    """A version of a zone: its SOA, and all other records by owner and type."""

    soa: RRset
    rrsets: Rrsets

    @property
    def serial(self) -> int:
        """The serial of this version."""
        return serial_of(self.soa.rdatas[0])

    @property
    def timers(self) -> Timers:
        """The REFRESH, RETRY and EXPIRE timers of the SOA.

        EXPIRE is raised to at least REFRESH + RETRY, so that a zone gets two refresh attempts
        before it expires.
        """
        numbers = struct.unpack_from("!3I", self.soa.rdatas[0][-16:])
        refresh, retry, expire = (max(1, number) for number in numbers)
        return Timers(refresh, retry, max(refresh + retry, expire))


def pack(version: ZoneVersion) -> bytes:
    """Serialize a version; the result is about as large as its records in wire format."""
    return b"".join(_packed(b"", version.soa)) + b"".join(
        part for (owner, _), rrset in version.rrsets.items() for part in _packed(owner, rrset)
    )


def _packed(owner: Prefix, rrset: RRset) -> Iterator[bytes]:
    yield _HEAD.pack(len(owner), rrset.rrtype, rrset.ttl_seconds, len(rrset.rdatas))
    yield owner
    for rdata in rrset.rdatas:
        yield len(rdata).to_bytes(2, "big")
        yield rdata


def unpack(data: bytes) -> ZoneVersion:
    """Deserialize the output of `pack`; raises ValueError for invalid data."""
    rrsets: dict[tuple[Prefix, int], RRset] = {}
    position = 0
    try:
        while position < len(data):
            owner_bytes, rrtype, ttl_seconds, count = _HEAD.unpack_from(data, position)
            position += _HEAD.size + owner_bytes
            owner = data[position - owner_bytes : position]
            rdatas = []
            for _ in range(count):
                (length,) = struct.unpack_from("!H", data, position)
                position += 2 + length
                rdatas.append(data[position - length : position])
            rrsets[owner, rrtype] = RRset(rrtype, ttl_seconds, tuple(rdatas))
        soa = rrsets.pop((b"", SOA))
    except (struct.error, KeyError) as error:
        raise ValueError("the data is not a saved zone") from error
    if position != len(data) or len(soa.rdatas[0]) < 22:
        raise ValueError("the data is cut off")
    return ZoneVersion(soa, rrsets)
