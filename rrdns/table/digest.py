"""A digest of a server's DNS data, equal on any two servers that serve the same data.

Sockets, node names, serials and health states are excluded, so a mismatch reveals a reload or an
override that one server missed. The digest is a sum of one hash per zone and domain. It is
therefore independent of their order, and can be updated incrementally.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from hashlib import blake2b
from typing import Final
from zlib import crc32

from rrdns.model.domain_changes import differences
from rrdns.model.domain_loops import some_names
from rrdns.model.domains import DomainMap, have_same_blocks
from rrdns.model.names import Name
from rrdns.model.packed_zones import digest
from rrdns.model.rrtypes import DNSKEY
from rrdns.model.shards import differing
from rrdns.model.snapshot import Snapshot
from rrdns.model.zone_map import own_zones, packed_zones
from rrdns.model.zones import Contents, Zone

_DIGEST_BYTES: Final = 16


class AnswersDigest:
    """Computes the digests of successive snapshots, rehashing only the entries that changed."""

    def __init__(self) -> None:
        self._own = _Weights[Zone](lambda apex, zone: _number(apex, *_contents(zone.contents)))
        self._packed = _Weights[bytes](lambda apex, data: _number(apex, digest(data)))
        self._domains = _Domains()

    def of(self, snapshot: Snapshot) -> str:
        """Return the digest: 32 hexadecimal digits."""
        total = self._own.total(own_zones(snapshot.zones))
        total += self._packed.total(packed_zones(snapshot.zones))
        total += self._domains.total(DomainMap.of(snapshot.domains))
        total += sum(_number(*words) for words in _others(snapshot))
        return f"{total % (1 << 8 * _DIGEST_BYTES):0{2 * _DIGEST_BYTES}x}"


def _others(snapshot: Snapshot) -> Iterator[tuple[object, ...]]:
    """Yield the data that is small enough to rehash every time: profiles, overrides, DNSKEYs."""
    for name, profile in snapshot.profiles.items():
        yield name, *_contents(profile.contents)
    if snapshot.overrides:
        for (host, _), answer in snapshot.answers.items():
            for choice in answer.selection.choices:
                if choice.override is not None:
                    yield host, choice.member.target.address, str(choice.override.state)
    for holder, signed in snapshot.signed.items():
        apex = holder if isinstance(holder, bytes) else b"\0"
        yield holder, sorted(signed.signer.keys(apex)[DNSKEY].rdatas)


def _contents(contents: Contents) -> Iterator[object]:
    yield replace(contents.soa, serial=0, is_serial_given=False)
    for owner, types in sorted(contents.rrsets.items()):
        for rrtype, rrset in sorted(types.items()):
            yield owner, rrtype, rrset.ttl_seconds, sorted(rrset.rdatas)
    for host in sorted(contents.hosts.values(), key=lambda host: host.name):
        # Sort the members: their order only decides where a rotation begins.
        members = sorted((each.target.address, each.weight, each.tier) for each in host.members)
        yield replace(host, members=(), rank=0), members


def _number(*words: object) -> int:
    """Return a 128-bit hash of the `repr` of the arguments."""
    return int.from_bytes(blake2b(repr(words).encode(), digest_size=_DIGEST_BYTES).digest(), "big")


class _Weights[Value]:
    """Maintains the sum of the hashes of a mapping's entries; `weigh` hashes one entry."""

    def __init__(self, weigh: Callable[[Name, Value], int]) -> None:
        self._weigh = weigh
        self._seen: Mapping[Name, Value] = {}
        self._total = 0

    def total(self, values: Mapping[Name, Value]) -> int:
        for name in differing(self._seen, values):
            if name in self._seen:
                self._total -= self._weigh(name, self._seen[name])
            if name in values:
                self._total += self._weigh(name, values[name])
        self._seen = values
        return self._total


class _Domains:
    """Maintains a digest of the domain map: for each profile, the sum of its domains' CRCs."""

    def __init__(self) -> None:
        self._seen = DomainMap.of({})
        self._sums: Counter[str] = Counter()

    def total(self, domains: DomainMap) -> int:
        if have_same_blocks(self._seen, domains):
            for name, before, now in differences(self._seen, domains):
                for profile, sign in ((before, -1), (now, 1)):
                    if profile is not None:
                        self._sums[profile.name] += sign * _weight(name)
        else:
            self._sums = _sums(domains.settled())
        self._seen = domains
        return _number(sorted((name, total) for name, total in self._sums.items() if total))


def _weight(name: Name) -> int:
    # Adding 2**64 for each domain makes the upper bits of a sum count the domains.
    return 1 << 64 | crc32(name)


def _sums(domains: DomainMap) -> Counter[str]:
    sums: Counter[str] = Counter()
    start, end = 0, len(domains.blob)
    while start < end:
        names, start = some_names(domains.blob, start, end)
        if len(domains.profiles) == 1:
            sums[domains.profiles[0].name] += (len(names) << 64) + sum(map(crc32, names))
            continue
        for name in names:
            sums[domains[name].name] += _weight(name)
    return sums
