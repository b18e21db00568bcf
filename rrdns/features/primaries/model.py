"""Whole zones that come from primary servers.

Frozen data only. Names are lowercase wire-format bytes, durations are seconds.
"""

from dataclasses import dataclass

from rrdns.features.secondaries.model import TsigKey
from rrdns.model.names import Name
from rrdns.model.targets import endpoint_text


@dataclass(frozen=True, slots=True)
class Primary:
    """A server that has zones for us; it is shown a key if there is one."""

    address: str
    port: int = 53
    key: TsigKey | None = None

    def __str__(self) -> str:
        return endpoint_text(self.address, self.port)


@dataclass(frozen=True, slots=True)
class PrimarySource:
    """Filtered domains whose zones are transferred: some names, or the members of a catalog zone.

    `name` is what messages, pages and metrics call it. `overlay` has the parts of the profile that
    replace records of the zones. Each of the primaries has all of the zones.
    """

    name: str
    profile: str
    primaries: tuple[Primary, ...]
    overlay: tuple[str, ...]
    zones: tuple[Name, ...] = ()
    catalog: Name | None = None


@dataclass(frozen=True, slots=True)
class PrimarySettings:
    """The feeds of a configuration, and the bounds for each transfer."""

    feeds: tuple[PrimarySource, ...] = ()
    max_records: int = 1_000_000
    max_octets: int = 256 * 1024 * 1024
    timeout_seconds: float = 60.0


@dataclass(frozen=True, slots=True)
class WholeState:
    """How one whole zone is; `origin` is its file or feed.

    `serial` is the owner's, None for a file. `good_at` is when a primary last confirmed it, or the
    file was written, in unix seconds; None for a broken file. `trouble` is what was wrong with the
    last refresh. `remarks` are for the owner.
    """

    origin: str
    state: str
    serial: int | None = None
    good_at: float | None = None
    trouble: str | None = None
    remarks: tuple[str, ...] = ()
