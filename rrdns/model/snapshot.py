"""The snapshot: one immutable state of everything that determines the answers."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from types import MappingProxyType

from rrdns.features.dnssec.model import Signed
from rrdns.features.primaries.model import PrimarySource
from rrdns.features.secondaries.model import Journal, Listing, Transfers
from rrdns.model.conditions import Conditions
from rrdns.model.hosts import Selection
from rrdns.model.names import Name
from rrdns.model.presignatures import NO_PRESIGNATURES, Presignatures
from rrdns.model.settings import Limits
from rrdns.model.targets import Health, Override, TargetKey
from rrdns.model.zones import Profile, Zone

# The hosts (names as text without the final dot) that each target has left for its certificate.
Unfit = Mapping[TargetKey, frozenset[str]]
NOTHING_UNFIT: Unfit = MappingProxyType({})
# One for all snapshots: the same object means that nothing changed.
_NOTHING_SIGNED: Mapping[Name | str, Signed] = {}
_LIMITS = Limits()
# A host's name and the type of its addresses.
HostKey = tuple[Name, int]


@dataclass(frozen=True, slots=True)
class HostAnswer:
    """One host's answer in one family: the selection, and the orders that rotation steps through.

    `variants` has the packed addresses of each order; without a variant the answer is NODATA.
    `marks` has a number for each variant: its place in the sequence that the host's policy makes
    of all members, healthy or not.
    """

    selection: Selection
    variants: tuple[tuple[bytes, ...], ...]
    marks: tuple[int, ...] = ()


def _no_end(_: Name) -> int | None:
    return None


@dataclass(frozen=True, slots=True)
class Snapshot:
    """One immutable state of everything that determines the answers.

    `answers` has an entry for each host (by absolute name) and each of the types A and AAAA.
    `identity` and `version` are answered in class CH and as NSID, unless they are None. The first
    cookie secret (16 octets) signs and all verify; without secrets, cookies are ignored.
    `apex_ancestors` are the names between an apex and the next apex above it. The answers were
    selected by `healths`, `conditions`, `overrides` and `unfit`. `healthy_hosts` names up to two
    hosts with a healthy address: enough to tell each host whether another one has any.
    `tells_states` allows loopback clients to ask for the states of the nodes.

    `signed` has an entry for each signed zone, by its apex, and for the domains of each signed
    profile, by its name. A domain with another NSEC chain than its profile's has its own entry.
    `withheld` has the zones (apexes) and profiles (names) that are signed, but whose key is
    missing: the answer is SERVFAIL, because an unsigned one would be bogus.

    `presignatures` has the signatures that were made ahead for domains of signed profiles. A domain without
    any is signed when it is asked for.

    `transfers` and `listing` are for secondaries, None without any. `journals` has the last changes
    of whole zones. `feeds` are for the primaries that tell of changes. `left_seconds` returns how
    long a zone from a primary may still be answered, None for any other one.
    """

    zones: Mapping[Name, Zone]
    profiles: Mapping[str, Profile]
    domains: Mapping[Name, Profile]
    answers: Mapping[HostKey, HostAnswer]
    udp_payload: int = _LIMITS.udp_payload
    tcp_idle_timeout_seconds: float = _LIMITS.tcp_idle_timeout_seconds
    identity: bytes | None = None
    version: bytes | None = None
    cookie_secrets: tuple[bytes, ...] = ()
    apex_ancestors: frozenset[Name] = frozenset()
    signed: Mapping[Name | str, Signed] = field(default_factory=lambda: _NOTHING_SIGNED)
    withheld: frozenset[Name | str] = frozenset()
    presignatures: Presignatures = NO_PRESIGNATURES
    transfers: Transfers | None = None
    listing: Listing | None = None
    journals: Mapping[Name, Journal] = field(default_factory=dict)
    feeds: tuple[PrimarySource, ...] = ()
    left_seconds: Callable[[Name], int | None] = field(default=_no_end, compare=False)
    tells_states: bool = True
    healths: Mapping[TargetKey, Health] = field(default_factory=dict, compare=False)
    overrides: Mapping[tuple[str, str | None], Override] = field(
        default_factory=dict, compare=False
    )
    unfit: Unfit = field(default_factory=dict, compare=False)
    conditions: Conditions = field(default_factory=dict, compare=False)
    healthy_hosts: frozenset[Name] = field(default=frozenset(), compare=False)

    @property
    def catalog_name(self) -> Name | None:
        """The apex of the catalog zone."""
        catalog = None if self.transfers is None else self.transfers.catalog
        return None if catalog is None else catalog.name
