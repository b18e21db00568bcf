"""Signatures of RRsets (RFC 4034, section 3), the same from every server that has the key.

ECDSA is deterministic (RFC 6979), and the times of validity come from windows of the clock.
"""

import struct
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from hashlib import blake2b

from rrdns.features.dnssec.keys import Key, last_change
from rrdns.features.dnssec.model import APEX, INCEPTION_SECONDS, MOST_ASKED
from rrdns.features.dnssec.records import key_rrsets
from rrdns.model.canonical import canonical_rdata
from rrdns.model.names import ROOT, WILDCARD, Name, Prefix, labels
from rrdns.model.rrtypes import CDNSKEY, CDS, CLASS_IN, DNSKEY
from rrdns.model.zones import RRset

STEP_SECONDS = 3600
# Sets of changing addresses are remembered up to this number; then all are forgotten.
_MAX_REMEMBERED = 16384
_OF_KEYS = frozenset((DNSKEY, CDS, CDNSKEY))


@dataclass(frozen=True, slots=True)
class Windows:
    """How long signatures are valid, and how much of that is left when they are renewed."""

    validity_seconds: int
    refresh_seconds: int

    @property
    def period_seconds(self) -> int:
        """For how long a signature is given out."""
        period = self.validity_seconds - self.refresh_seconds - INCEPTION_SECONDS
        return period - period % STEP_SECONDS if period > STEP_SECONDS else period

    @property
    def step_seconds(self) -> int:
        """Windows begin and end at multiples of this."""
        return min(STEP_SECONDS, self.period_seconds)

    def start(self, name: Name, now: int) -> int:
        """Return when the window of a zone began that `now` (unix seconds) falls into.

        Names have windows of their own, so that not all signatures are renewed at once.
        """
        period, step = self.period_seconds, self.step_seconds
        hashed = int.from_bytes(blake2b(name, digest_size=8).digest(), "big")
        offset = hashed % (period // step) * step
        return now - (now - offset) % period

    def earliest_expiration(self, now: int) -> int:
        """Return when the oldest signatures of many zones may end that are given out now."""
        step = now - now % self.step_seconds
        return (
            step
            + self.step_seconds
            - self.period_seconds
            - INCEPTION_SECONDS
            + (self.validity_seconds)
        )

    def next_step(self, now: int) -> int:
        """Return the next time at which a window may end."""
        return now - now % self.step_seconds + self.step_seconds


@dataclass(frozen=True, slots=True)
class KeyRing:
    """The keys of a zone that sign now: those that sign the keys, and those for the rest."""

    of_keys: tuple[Key, ...]
    of_rest: tuple[Key, ...]

    @classmethod
    def of(cls, keys: Sequence[Key], now: int) -> "KeyRing":
        """Sort the active ones of a zone's keys by what they sign (KSK, ZSK, or both: CSK)."""
        active = tuple(key for key in keys if key.is_active(now))
        entry_points = tuple(key for key in active if key.is_entry_point)
        others = tuple(key for key in active if not key.is_entry_point)
        # While zone signing keys are replaced by one for everything, that signs the rest, too.
        are_leaving = any(key.timing.sync_delete is not None for key in others)
        taking_over = tuple(
            key for key in entry_points if are_leaving and key.timing.sync_delete is None
        )
        return cls(entry_points or others, (*others, *taking_over) or entry_points)


@dataclass(frozen=True, slots=True)
class Terms:
    """What a signer signs by: equal terms give equal signatures.

    `keys` are all keys of the zone, `ttl_seconds` is the TTL of their records. `now` is a time in
    unix seconds: it decides what each key does, and which window of validity it is.
    """

    keys: tuple[Key, ...]
    windows: Windows
    ttl_seconds: int
    cds: bool
    now: int


class Signer:
    """Signs for one zone, or for all domains of a profile; see `model.signed.Signer`."""

    def __init__(self, terms: Terms) -> None:
        self.terms = terms
        self.ring = KeyRing.of(terms.keys, terms.now)
        # How many signatures were made, for the metrics.
        self.made = 0
        self.asked: dict[Name, bytes | None] = {}
        self._remembered: dict[tuple[Name, RRset], tuple[bytes, ...]] = {}

    def keys(self, apex: Name) -> Mapping[int, RRset]:
        """Return the DNSKEY, CDS and CDNSKEY RRsets of a zone."""
        terms = self.terms
        return key_rrsets(apex, terms.keys, terms.ttl_seconds, terms.now, cds=terms.cds)

    def since(self, apex: Name) -> int:
        """Return when the signatures or keys of a zone last changed, in unix seconds."""
        terms = self.terms
        return max(terms.windows.start(apex, terms.now), last_change(terms.keys, terms.now))

    def expiration(self, apex: Name) -> int:
        """Return when the signatures of a zone expire, in unix seconds."""
        windows = self.terms.windows
        start = windows.start(apex, self.terms.now)
        return start - INCEPTION_SECONDS + windows.validity_seconds

    def times(self, apex: Name) -> bytes:
        """Return when the signatures of a zone end and begin, as RRSIG has it."""
        expiration = self.expiration(apex)
        inception = expiration - self.terms.windows.validity_seconds
        # Unix seconds modulo 2^32 (RFC 4034, section 3.1.5).
        return struct.pack("!II", expiration & 0xFFFFFFFF, inception & 0xFFFFFFFF)

    def keys_for(self, rrtype: int) -> tuple[Key, ...]:
        """Return the keys that sign an RRset of this type."""
        return self.ring.of_keys if rrtype in _OF_KEYS else self.ring.of_rest

    def sign(self, apex: Name, owner: Name, rrset: RRset) -> tuple[bytes, ...]:
        """Return the RDATA of the RRSIG records of an RRset, one for each key that signs it."""
        rrset = canonical(rrset)
        found = self._remembered.get((owner, rrset))
        if found is None:
            times, depth = self.times(apex), len(labels(apex))
            drafts = [
                _Draft.of(key, owner[: len(owner) - len(apex)], rrset, apex, len(apex))
                for key in self.keys_for(rrset.rrtype)
            ]
            found = tuple(
                draft.start(depth, times) + apex + draft.sign(apex, depth, times)
                for draft in drafts
            )
            self.made += len(found)
            if len(self._remembered) >= _MAX_REMEMBERED:
                self._remembered.clear()
            self._remembered[owner, rrset] = found
            if len(self.asked) < MOST_ASKED:
                self.asked.setdefault(apex, None)
        return found

    def series(self, rrsets: Sequence[tuple[Prefix, RRset]]) -> "Series":
        """Return what signs the same records for many domains."""
        return Series(self, rrsets)


class Series:
    """Signs records that many domains have, with little work beside the signatures.

    `rrsets` come with their owners below the apex, in canonical form, and with `APEX` where a
    domain's apex is in their RDATA. `count` is the number of signatures for each domain, and
    `told` says what they are about.
    """

    def __init__(self, signer: Signer, rrsets: Sequence[tuple[Prefix, RRset]]) -> None:
        tags = [[key.tag for key in signer.keys_for(rrset.rrtype)] for _, rrset in rrsets]
        self.count = sum(map(len, tags))
        self.told = repr((rrsets, tags))
        self._signer = signer
        self._rrsets = rrsets
        # By the length of the apex: some records have lengths that follow from it.
        self._drafts: dict[int, list[_Draft]] = {}

    def sign(self, apex: Name) -> bytes:
        """Return when the signatures of a domain end and begin, as RRSIG has it; then them."""
        drafts = self._drafts.get(len(apex))
        if drafts is None:
            drafts = self._drafts[len(apex)] = [
                _Draft.of(key, owner, rrset, APEX, len(apex))
                for owner, rrset in self._rrsets
                for key in self._signer.keys_for(rrset.rrtype)
            ]
        times, depth = self._signer.times(apex), len(labels(apex))
        self._signer.made += len(drafts)
        return times + b"".join([draft.sign(apex, depth, times) for draft in drafts])

    def sign_all(self, apexes: Sequence[Name], call: Callable[..., list[bytes]]) -> list[bytes]:
        """Return what `sign` returns for each domain.

        `call` calls a function with arguments and returns its result: maybe in another process.
        """
        self._signer.made += self.count * len(apexes)
        return call(_sign_all, self._signer.terms, self._rrsets, apexes)


def _sign_all(
    terms: Terms, rrsets: Sequence[tuple[Prefix, RRset]], apexes: Sequence[Name]
) -> list[bytes]:
    series = Signer(terms).series(rrsets)
    return [series.sign(apex) for apex in apexes]


@dataclass(frozen=True, slots=True)
class _Draft:
    """What a key signs of an RRset (RFC 4034, section 3.1.8.1), for apexes of one length.

    In that, the apex stands between the `parts`. `depth` is the number of labels below the apex.
    """

    signing: Callable[[bytes], bytes]
    kind: bytes
    depth: int
    ttl: bytes
    tag: bytes
    parts: tuple[bytes, ...]

    @classmethod
    def of(cls, key: Key, owner: Prefix, rrset: RRset, apex: Name, octets: int) -> "_Draft":
        """Return the draft for a canonical RRset and its owner below the apex.

        `apex` stands in the RDATA for any apex of this number of octets.
        """
        from rrdns.features.dnssec.key_pairs import signing

        head = struct.pack("!HHI", rrset.rrtype, CLASS_IN, rrset.ttl_seconds)
        # The first apex is the signer's name.
        text = [apex]
        for rdata in rrset.rdatas:
            size = len(rdata) + rdata.count(apex) * (octets - len(apex))
            text.append(owner + apex + head + size.to_bytes(2, "big") + rdata)
        kind = struct.pack("!HB", rrset.rrtype, key.algorithm)
        depth = len(labels(owner + ROOT)) - owner.startswith(WILDCARD)
        parts = tuple(b"".join(text).split(apex))
        return cls(signing(key.pair), kind, depth, head[4:], key.tag.to_bytes(2, "big"), parts)

    def start(self, depth: int, times: bytes) -> bytes:
        """Return what an RRSIG has before its signer's name, for an apex with `depth` labels."""
        return self.kind + bytes((self.depth + depth,)) + self.ttl + times + self.tag

    def sign(self, apex: Name, depth: int, times: bytes) -> bytes:
        """Return the signature alone."""
        return self.signing(self.start(depth, times) + apex.join(self.parts))


def canonical(rrset: RRset) -> RRset:
    """Return an RRset as it is signed: whatever its order, it has the same signature."""
    rdatas = sorted({canonical_rdata(rrset.rrtype, rdata) for rdata in rrset.rdatas})
    return RRset(rrset.rrtype, rrset.ttl_seconds, tuple(rdatas))
