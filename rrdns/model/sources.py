"""The sources of domain lists, and their current state."""

import shlex
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

# The name of the list that the API and `rrdns domain add` maintain.
API = "api"


@dataclass(frozen=True, slots=True)
class Source:
    """One source of domains.

    - `profile` is the default profile of its domains.
    - `name` appears in logs, metrics and web pages, so it contains no secret.
    - `origin` has the settings specific to the kind of source.
    - `former_names` are the names that earlier releases used, which may contain a secret.
    - `digest` hashes the settings that define the list, such as its SQL query. The name is not
      enough: lists from the same place have numbered names, which shift when one list is removed.
    """

    name: str
    profile: str
    origin: object
    former_names: tuple[str, ...] = field(default=(), repr=False)
    digest: str = field(default="", repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class SourceState:
    """The refresh state of one domain source.

    - `good_at` is the Unix time at which the list was last known to be current. It is None for
      lists that are current until a change is reported (configuration, file, API).
    - `trouble` says why the last list was rejected.
    - `held_back` says why the last list awaits an operator's approval.
    - `odd` counts the invalid names that were skipped.
    - `first_odd` describes the first invalid name.
    - `failures` counts failed refreshes by reason.
    - `zones` counts hosted zones by state. It is empty for plain lists.
    - `catalog_fails`: `trouble` includes the catalog that lists those zones.
    """

    domains: int = 0
    good_at: float | None = None
    trouble: str | None = None
    held_back: str | None = None
    odd: int = 0
    first_odd: str | None = None
    failures: Mapping[str, int] = field(default_factory=dict)
    zones: Mapping[str, int] = field(default_factory=dict)
    catalog_fails: bool = False

    def age_seconds(self, unix_now: float) -> float:
        """Return the seconds since the list was last known to be current."""
        return 0.0 if self.good_at is None else max(0.0, unix_now - self.good_at)


def held_back_line(source: str, why: str) -> str:
    """Say that a source's new list is held back, and how to apply it."""
    command = shlex.join(["rrdns", "domain", "accept", source])
    return f"{source} is held back: {why}; to apply it: {command}"


def with_unloaded(
    states: Mapping[str, SourceState], unloaded: Collection[str]
) -> dict[str, SourceState]:
    """Return the states, with a `trouble` for each source that has no content."""
    why = "it has not been loaded yet, so its domains are not served"
    return {
        name: replace(state, trouble=state.trouble or why) if name in unloaded else state
        for name, state in states.items()
    }
