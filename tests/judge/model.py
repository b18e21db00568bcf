"""The model: each source's last good content, and the answers that follow from it.

The model does not predict whether the server holds a change back. It follows what the server
reports, and checks that everything which was applied was allowed.
"""

from collections.abc import Collection, Mapping
from copy import deepcopy
from dataclasses import dataclass, field

from judge.observed import Answer
from judge.surroundings import CATALOG, FILES, PATTERNS, Panel, Setup

HOSTED = (*PATTERNS, CATALOG)
EVERYTHING = "everything"


@dataclass
class Model:
    """What the server should know.

    - `active` is the setup that the server last accepted.
    - `good` maps each source that has content to its domains, and those to their profiles.
    - `api` is the API's list, which survives while the API is turned off.
    """

    active: Setup = field(default_factory=Setup)
    good: dict[str, dict[str, str]] = field(default_factory=dict)
    api: dict[str, str] = field(default_factory=dict)

    @property
    def sources(self) -> list[str]:
        """The active sources, in order of precedence."""
        names = (*HOSTED, "configuration", *FILES, "api", "sql")
        return [
            self.active.sql if name == "sql" else name
            for name in names
            if name not in self.active.off
        ]

    def load(self, setup: Setup, held: Collection[str]) -> None:
        """Note that the server has accepted a setup, except for the files that it holds back."""
        self.active = deepcopy(setup)
        for source, domains in {"configuration": setup.names, **setup.files}.items():
            listed = self.good.get(source, ()) if source in held else domains
            self.good[source] = dict.fromkeys(listed, setup.profile_of(source))
        self.good = {source: self.good[source] for source in self.sources if source in self.good}

    def offered(self, panel: Panel) -> dict[str, dict[str, str]]:
        """Return what the API and the sources that work now would give."""
        active, offered = self.active, {"api": dict(self.api)}
        if panel.is_database_up and panel.database == active.database:
            rows = {name: each for name, each in panel.rows.items() if each in active.profiles}
            # A first response without a single usable row is not a list.
            if rows or not panel.rows or active.sql in self.good:
                offered[active.sql] = rows
        if panel.is_primary_up:
            offered[CATALOG] = dict.fromkeys(panel.members, active.second)
        return {source: offered[source] for source in self.sources if source in offered}

    def fetch(self, panel: Panel, held: Collection[str]) -> None:
        """Note that the server has read all sources again."""
        self.good |= {name: each for name, each in self.offered(panel).items() if name not in held}
        if CATALOG in self.good:
            self.good[CATALOG] = dict.fromkeys(self.good[CATALOG], self.active.second)

    def supplied(self) -> dict[str, dict[str, str]]:
        """Return the domains that each source has a profile for."""
        profiles = self.active.profiles
        return {
            source: {name: each for name, each in self.good[source].items() if each in profiles}
            for source in self.sources
            if source in self.good
        }

    def answers(self) -> dict[str, Answer]:
        """Return the answers of a new server that is given the last good contents."""
        supplied, answers = self.supplied(), {}
        hosted = {name for source in HOSTED for name in supplied.get(source, ())}
        for domains in reversed(supplied.values()):
            for name, profile in domains.items():
                is_signed = self.active.is_signed and profile == "default"
                is_hosted = name.removeprefix("lists.") in hosted
                answers[name] = Answer(self.active.profiles[profile], is_signed, is_hosted)
        return answers

    def wanted(self, panel: Panel) -> set[str]:
        """Return the domains that should be served, whether or not the server can know of them."""
        active = self.active
        truth = {"api": self.api, active.sql: panel.rows, CATALOG: panel.members}
        truth |= {"configuration": active.names, **active.files}
        return {name for source in self.sources for name in truth[source]}


def check_losses(
    before: Mapping[str, Mapping[str, str]],
    after: Model,
    served: Mapping[str, Answer],
    accepted: Collection[str],
) -> None:
    """Check that no source has lost more than it may (property 4); `before` is what it supplied."""
    now = after.supplied()
    for source, domains in before.items() if EVERYTHING not in accepted else ():
        lost = {
            name
            for name in domains
            if name not in served or (source in HOSTED and served[name].is_hosted is False)
        }
        if not lost or source in accepted:
            continue
        about = f"property 4: {source} has lost {len(lost)} of {len(domains)} domains"
        assert len(lost) <= max(20, len(domains) / 10), about
        if source not in (*HOSTED, "configuration", *FILES):
            profiles = {domains[name] for name in lost}
            assert profiles <= after.active.profiles.keys(), f"{about} with their profile"
        if source in after.sources and source != "configuration":
            assert now.get(source), f"{about}, and is empty"
        if source.startswith("sqlite:") and after.active.sql in after.sources:
            assert now.get(after.active.sql), f"{about} to a wrong address"
