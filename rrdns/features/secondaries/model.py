"""Transfers to secondaries: who may have our zones, with which keys, and the catalog of them.

Frozen data only. Names are lowercase wire-format bytes.
"""

import ipaddress
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from rrdns.model.names import Name, Prefix
from rrdns.model.zones import RRset

Network = ipaddress.IPv4Network | ipaddress.IPv6Network
# The algorithms of keys (RFC 8945, section 6), with hashlib's words for them.
TSIG_HASHES: Final = {"hmac-sha256": "sha256", "hmac-sha384": "sha384", "hmac-sha512": "sha512"}


@dataclass(frozen=True, slots=True)
class TsigKey:
    """A secret that two servers share (RFC 8945); `algorithm` is a name such as hmac-sha256."""

    name: Name
    algorithm: str
    secret: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class Secondary:
    """Clients that may transfer our zones: those of a network, with the key if there is one.

    `port` is where a single machine listens, None for a network. With `is_told` it is told of
    changes.
    """

    network: Network
    key: TsigKey | None = None
    port: int | None = None
    is_told: bool = False


@dataclass(frozen=True, slots=True)
class Catalog:
    """The catalog zone (RFC 9432); `group` is the group property of all members."""

    name: Name
    group: str | None = None


@dataclass(frozen=True, slots=True)
class Transfers:
    """The configuration's `transfers`; `acme` is the key that may set texts for certificates."""

    keys: Mapping[Name, TsigKey] = field(default_factory=dict)
    secondaries: tuple[Secondary, ...] = ()
    catalog: Catalog | None = None
    acme: TsigKey | None = None


@dataclass(frozen=True, slots=True)
class Change:
    """What a zone lost and gained between two serials; `before` and `after` are the SOA's RDATA.

    Records are RRsets of those that were lost or gained, with their owners below the apex.
    """

    before: bytes
    after: bytes
    removed: tuple[tuple[Prefix, RRset], ...]
    added: tuple[tuple[Prefix, RRset], ...]


@dataclass(frozen=True, slots=True)
class Journal:
    """The last changes of a zone, the oldest first; `records` is the number of records in them."""

    changes: tuple[Change, ...] = ()
    records: int = 0


NO_CHANGES: Final = Journal()


@dataclass(frozen=True, slots=True)
class Listing:
    """The catalog as it is served now: its serial, and the last changes of its members.

    `fingerprint` identifies the set of all members.
    """

    catalog: Catalog
    serial: int
    fingerprint: int = 0
    journal: Journal = NO_CHANGES


@dataclass(frozen=True, slots=True)
class Notified:
    """How the last message to a secondary ended: ``ok`` or a reason, at a time in unix seconds."""

    at: float
    result: str


@dataclass(frozen=True, slots=True)
class Transferred:
    """The last zone that a secondary took, and when in unix seconds."""

    at: float
    zone: Name
    serial: int


@dataclass(frozen=True, slots=True)
class SecondaryState:
    """What is known of a secondary: `behind` counts the zones that it may have an old version of.

    `late` counts those of them that it has not taken for more than a minute, and `results` how the
    messages to it ended. `refuses` says that it seems to have none of our zones.
    """

    address: str
    port: int
    behind: int
    results: Mapping[str, int] = field(default_factory=dict)
    last_notify: Notified | None = None
    last_transfer: Transferred | None = None
    late: int = 0
    refuses: bool = False
