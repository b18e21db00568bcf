"""Everything that signing adds to a zone: the records of its keys, its NSEC chain, its signer."""

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from hashlib import sha256
from typing import Final, Protocol

from rrdns.model.names import Name, Prefix, canonical
from rrdns.model.zones import RRset

# Stands for the apex of any domain in records that many have: nothing else has these octets.
APEX: Final = sha256(b"the apex of a domain").digest()
# The most domains that are remembered as asked for, until they get their seals.
MOST_ASKED: Final = 4096
# Signatures begin in the past, because a resolver's clock may be behind ours.
INCEPTION_SECONDS: Final = 3600
# The file in the state directory that lists the signed zones and profiles.
SIGNED_ZONES_FILE = "dnssec.json"


class Series(Protocol):
    """Signs the same records for many domains, before anybody asks; see `model.seals`.

    `count` is the number of signatures for each domain, and `told` says what they are about.
    """

    count: int
    told: str

    def sign(self, apex: Name) -> bytes:
        """Return when the signatures of a domain end and begin, as RRSIG has it; then them."""
        ...

    def sign_all(self, apexes: Sequence[Name], call: Callable[..., list[bytes]]) -> list[bytes]:
        """Return what `sign` returns for each domain.

        `call` calls a function with arguments and returns its result: maybe in another process.
        """
        ...


class Signer(Protocol):
    """Signs the RRsets of a zone. Its results never change, and all threads may use it.

    `asked` has the apexes whose records were signed lately because somebody asked, with their seals
    (`model.seals`) if those were made; who reads them removes them.
    """

    asked: dict[Name, bytes | None]

    def sign(self, apex: Name, owner: Name, rrset: RRset) -> tuple[bytes, ...]:
        """Return the RDATA of the RRSIG records that cover an RRset, one for each signing key.

        `owner` is the owner in the zone: for a synthesized answer, that is the wildcard
        (RFC 4035, section 2.2). The TTL of `rrset` is the one that it has in the zone.
        """
        ...

    def series(self, rrsets: Sequence[tuple[Prefix, RRset]]) -> "Series":
        """Return what signs the same RRsets for many domains.

        They come with their owners below the apex, in canonical form, and with `APEX` where a
        domain's apex is in their RDATA.
        """
        ...

    def times(self, apex: Name) -> bytes:
        """Return when the signatures of a zone end and begin, as RRSIG has it (8 octets)."""
        ...

    def keys(self, apex: Name) -> Mapping[int, RRset]:
        """Return the RRsets that signing adds to an apex: DNSKEY, and maybe CDS and CDNSKEY."""
        ...

    def since(self, apex: Name) -> int:
        """Return when the signatures or keys of a zone last changed, in unix seconds."""
        ...


@dataclass(frozen=True, slots=True)
class Link:
    """One NSEC record of a zone: from its owner to the next name (RFC 4034, section 4).

    Both are relative to the apex. `bitmaps` has the types of the owner in wire format, for each set
    of families that it may answer with as a host: index 1 for A, plus 2 for AAAA.
    """

    owner: Prefix
    next: Prefix
    ttl_seconds: int
    bitmaps: tuple[bytes, bytes, bytes, bytes]

    def rdata(self, apex: Name, families: int = 0) -> bytes:
        """Return the RDATA in a zone with this apex; `families` is the index of a bitmap."""
        return self.next + apex + self.bitmaps[families]


@dataclass(frozen=True, eq=False)
class Signed:
    """Everything that signing adds to a zone, or to all domains of a profile.

    `links` is the NSEC chain in canonical order, the apex first. `delegations` has an entry for
    each name at which another zone of this server begins, with the DS RRset where that one is
    signed, too.

    An object never changes what it says, and the same object stays in use while keys, names and
    validity are the same. So it is compared by identity.
    """

    signer: Signer
    links: tuple[Link, ...]
    delegations: Mapping[Prefix, RRset | None] = field(default_factory=dict)

    def link_at(self, prefix: Prefix) -> Link:
        """Return the link whose owner is `prefix`, or that proves that `prefix` has no records."""
        return self.links[bisect_right(self._order, canonical(prefix)) - 1]

    @cached_property
    def _order(self) -> tuple[tuple[bytes, ...], ...]:
        return tuple(canonical(link.owner) for link in self.links)
