"""The values of outgoing transfers: secondaries, TSIG keys, the catalog and journals.

Frozen data only. Names are lowercase wire-format bytes.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from rrdns.model.endpoints import Network
from rrdns.model.names import Name, Prefix
from rrdns.model.zones import RRset

# TSIG algorithms (RFC 8945, section 6), mapped to their names in hashlib.
TSIG_HASHES: Final = {"hmac-sha256": "sha256", "hmac-sha384": "sha384", "hmac-sha512": "sha512"}


@dataclass(frozen=True, slots=True)
class TsigKey:
    """A secret that two servers share (RFC 8945); `algorithm` is a name such as hmac-sha256."""

    name: Name
    algorithm: str
    secret: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class Secondary:
    """A network whose clients may transfer our zones; they must sign with `key` if it is set.

    `port` is the DNS port of a single server, or None for a network. With `gets_notify`, the server
    is sent NOTIFY messages.
    """

    network: Network
    key: TsigKey | None = None
    port: int | None = None
    gets_notify: bool = False


@dataclass(frozen=True, slots=True)
class Catalog:
    """The catalog zone (RFC 9432); `group` is the group property of all members."""

    name: Name
    group: str | None = None


@dataclass(frozen=True, slots=True)
class Transfers:
    """The section `transfers`; `acme` is the key that may update ACME challenge records."""

    keys: Mapping[Name, TsigKey] = field(default_factory=dict)
    secondaries: tuple[Secondary, ...] = ()
    catalog: Catalog | None = None
    acme: TsigKey | None = None

    @property
    def allows_keyless(self) -> bool:
        """Whether some secondary may transfer zones without a TSIG key."""
        return any(entry.key is None for entry in self.secondaries)


@dataclass(frozen=True, slots=True)
class Change:
    """The records removed from and added to a zone between two serials.

    `before` and `after` are the RDATA of the two SOAs. Owners are relative to the apex.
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
    """The catalog zone as it is served now: its serial, and the journal of its members.

    - `fingerprint` identifies the set of all members, and `members` is their number.
    - `is_partial`: members may be missing, because a domain source has not loaded.
    - `before`: for a partial catalog, the serial and fingerprint of the last complete one.
    """

    catalog: Catalog
    serial: int
    fingerprint: int = 0
    journal: Journal = NO_CHANGES
    members: int = 0
    is_partial: bool = False
    before: tuple[int, int] | None = None

    @property
    def saved(self) -> tuple[int, int] | None:
        """The serial and fingerprint from which the next complete catalog continues."""
        return self.before if self.is_partial else (self.serial, self.fingerprint)


@dataclass(frozen=True, slots=True)
class Version:
    """A server's version of its catalog, of a zone or of a signed profile.

    - `members`: the number of zones in a catalog; otherwise 0.
    - `edition`: a serial that health changes and renewed signatures do not raise. A hosted zone's
      owner sets it. Otherwise it is the time of the records or of the newest key, if that is later.
    """

    serial: int
    members: int
    digest: bytes
    edition: int = 0


@dataclass(frozen=True, slots=True)
class LastNotify:
    """The result of the last NOTIFY to a secondary (``ok`` or an error), and its unix time."""

    at: float
    result: str


@dataclass(frozen=True, slots=True)
class LastTransfer:
    """The zone that a secondary transferred last, and the unix time of that transfer."""

    at: float
    zone: Name
    serial: int


@dataclass(frozen=True, slots=True)
class SecondaryState:
    """The state of a secondary.

    - `behind`: the number of zones that it lacks, or of which it may have an old version.
    - `ahead`: the number of zones of which it may have another server's different version.
    - `late`: the number of zones that have been behind for more than a minute.
    - `results`: the number of NOTIFY messages, by result.
    - `refuses`: the secondary seems to serve none of our zones.
    """

    address: str
    port: int
    behind: int
    results: Mapping[str, int] = field(default_factory=dict)
    last_notify: LastNotify | None = None
    last_transfer: LastTransfer | None = None
    late: int = 0
    refuses: bool = False
    ahead: int = 0
