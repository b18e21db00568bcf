"""The DNSSEC settings, and what signing adds to a zone: key records, NSEC chain and signer."""

from bisect import bisect_right
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from hashlib import sha256
from typing import Final, Protocol

from rrdns.model.endpoints import Endpoint
from rrdns.model.names import Name, Prefix, canonical
from rrdns.model.zones import RRset

# A placeholder for a domain's apex in records that many domains share. No real name has these
# bytes.
APEX: Final = sha256(b"the apex of a domain").digest()
# The limit on domains that were signed at query time and still await precomputed signatures.
MAX_QUERIED: Final = 4096
# Signatures begin in the past, because a resolver's clock may be behind ours.
INCEPTION_SECONDS: Final = 3600
# The file in the state directory that lists the signed zones and profiles.
SIGNED_ZONES_FILE = "dnssec.json"


@dataclass(frozen=True, slots=True)
class DnssecSettings:
    """The section `dnssec`; `keys` is the key directory, or None if there is none."""

    keys: str | None = None
    algorithm: str = "ecdsap256sha256"
    validity_seconds: int = 14 * 86400
    refresh_seconds: int = 7 * 86400
    generate: bool = True
    cds: bool = True
    parent_resolver: Endpoint | None = None


class Series(Protocol):
    """Precomputes the signatures of the same RRsets for many domains; see `model.presignatures`.

    `count` is the number of signatures for each domain, and `description` identifies the records.
    """

    count: int
    description: str

    def sign(self, apex: Name) -> bytes:
        """Return a domain's RRSIG expiration and inception (8 bytes), then its signatures."""
        ...

    def sign_all(self, apexes: Sequence[Name], call: Callable[..., list[bytes]]) -> list[bytes]:
        """Return the result of `sign` for each domain.

        `call` runs a function with arguments and returns its result, possibly in another process.
        """
        ...


class Signer(Protocol):
    """Signs the RRsets of a zone. Its results never change, and all threads may use it.

    `asked` holds the apexes that were recently signed on demand for a query. The value is the
    domain's precomputed signatures, if those were made too. `Task.take_queried` removes the
    entries.
    """

    asked: dict[Name, bytes | None]

    def sign(self, apex: Name, owner: Name, rrset: RRset) -> tuple[bytes, ...]:
        """Return the RDATA of the RRSIG records that cover an RRset, one for each signing key.

        `owner` is the owner in the zone: for a synthesized answer, that is the wildcard
        (RFC 4035, section 2.2). The TTL of `rrset` is the one that it has in the zone.
        """
        ...

    def series(self, rrsets: Sequence[tuple[Prefix, RRset]]) -> Series:
        """Return a `Series` that signs these RRsets for many domains.

        Each RRset is in canonical form and comes with its owner relative to the apex. In RDATA,
        `APEX` stands for the domain's apex.
        """
        ...

    def times(self, apex: Name) -> bytes:
        """Return the expiration and inception of a zone's signatures, in RRSIG format (8 bytes)."""
        ...

    def keys(self, apex: Name) -> Mapping[int, RRset]:
        """Return the RRsets that signing adds to an apex: DNSKEY, and maybe CDS and CDNSKEY."""
        ...

    def since(self, apex: Name) -> int:
        """Return when the signatures or keys of a zone last changed, in unix seconds."""
        ...

    def newest_key_time(self) -> int:
        """Return when the newest active key began to sign, in unix seconds."""
        ...


@dataclass(frozen=True, slots=True)
class Link:
    """One NSEC record of a zone: from its owner to the next name (RFC 4034, section 4).

    Both names are relative to the apex. A health-checked host may have A records, AAAA records,
    both or neither at any moment. So `bitmaps` holds four type bitmaps: index 0 for neither, 1 for
    A, 2 for AAAA and 3 for both.
    """

    owner: Prefix
    next: Prefix
    ttl_seconds: int
    bitmaps: tuple[bytes, bytes, bytes, bytes]

    def rdata(self, apex: Name, families: int = 0) -> bytes:
        """Return the NSEC RDATA for a zone with this apex; `families` selects the type bitmap."""
        return self.next + apex + self.bitmaps[families]


@dataclass(frozen=True, eq=False)
class Signed:
    """Everything that signing adds to a zone, or to all domains of a profile.

    - `links`: the NSEC chain in canonical order, the apex first.
    - `delegations`: an entry for each child zone on this server, with the child's DS RRset if it is
      signed.

    An instance is immutable, and is reused while keys, names and validity stay the same. It is
    therefore compared by identity.
    """

    signer: Signer
    links: tuple[Link, ...]
    delegations: Mapping[Prefix, RRset | None] = field(default_factory=dict)

    def link_at(self, prefix: Prefix) -> Link:
        """Return the NSEC record that `prefix` owns, or that proves that it has no records."""
        return self.links[bisect_right(self._order, canonical(prefix)) - 1]

    @cached_property
    def _order(self) -> tuple[tuple[bytes, ...], ...]:
        return tuple(canonical(link.owner) for link in self.links)
