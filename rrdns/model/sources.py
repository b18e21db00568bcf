"""Where lists of filtered domains come from, and how they are."""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class Source:
    """One list of domains: its name as operators see it, what its domains' profile is by default.

    The name holds no secret: logs, metrics and pages show it. `origin` has the settings of its
    kind, which a module in `sources/` defines. Earlier releases had `former_names` for it, in which
    there may be a secret. `digest` is that of what decides the list, such as a query: names
    of several lists from one place are numbered, and change when one of them goes.
    """

    name: str
    profile: str
    origin: object
    former_names: tuple[str, ...] = field(default=(), repr=False)
    digest: str = field(default="", repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class SourceState:
    """How the list of one source is.

    `good_at` is when it was last known to be right, in unix seconds; None for one that is right as
    long as nothing else is told: that of the configuration, of a file, of the API. `trouble` says
    why the last list was not taken, `held_back` why it waits for an operator. `odd` names are left
    out; `first_odd` says why. `failures` has the number of failed refreshes by their reason.
    `zones` counts whole zones by how they are; it is empty for lists.
    """

    domains: int = 0
    good_at: float | None = None
    trouble: str | None = None
    held_back: str | None = None
    odd: int = 0
    first_odd: str | None = None
    failures: Mapping[str, int] = field(default_factory=dict)
    zones: Mapping[str, int] = field(default_factory=dict)

    def age_seconds(self, unix_now: float) -> float:
        """Return the time since the list was last known to be right."""
        return 0.0 if self.good_at is None else max(0.0, unix_now - self.good_at)
