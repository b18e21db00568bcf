"""Hosted zones that come from primary servers.

Frozen data only. Names are lowercase wire-format bytes, durations are seconds.
"""

from dataclasses import dataclass

from rrdns.features.secondaries.model import TsigKey
from rrdns.model.names import Name
from rrdns.model.targets import endpoint_text


@dataclass(frozen=True, slots=True)
class Primary:
    """A server that we transfer zones from; requests are signed with `key` if there is one."""

    address: str
    port: int = 53
    key: TsigKey | None = None

    def __str__(self) -> str:
        return endpoint_text(self.address, self.port)


@dataclass(frozen=True, slots=True)
class PrimarySource:
    """A feed: zones that are transferred from primaries, listed by name or by a catalog zone.

    `name` identifies the feed in messages, pages and metrics. `overlay` names the profile's records
    that replace those of the zones. Each primary serves all of the zones.
    """

    name: str
    profile: str
    primaries: tuple[Primary, ...]
    overlay: tuple[str, ...]
    zones: tuple[Name, ...] = ()
    catalog: Name | None = None


@dataclass(frozen=True, slots=True)
class PrimarySettings:
    """The configured sources of transferred zones, and the size and time limits per transfer."""

    feeds: tuple[PrimarySource, ...] = ()
    max_records: int = 1_000_000
    max_octets: int = 256 * 1024 * 1024
    timeout_seconds: float = 60.0


@dataclass(frozen=True, slots=True)
class HostedZoneState:
    """The state of one hosted zone.

    - `origin`: the zone's file, or the name of its source of transfers.
    - `serial`: the primary's serial, or None for a file.
    - `good_at`: when a primary last confirmed the zone, or when its file was written, in unix
      seconds. None for a broken file.
    - `trouble`: the error of the last refresh.
    - `remarks`: warnings for the zone's owner.
    """

    origin: str
    state: str
    serial: int | None = None
    good_at: float | None = None
    trouble: str | None = None
    remarks: tuple[str, ...] = ()
