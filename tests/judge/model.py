"""The model: each source's last good content, and the answers that follow from it.

The model does not predict whether the server holds a change back. It follows what the server
reports, and checks that everything which was applied was allowed, and that each refusal had a
reason.
"""

from collections.abc import Collection, Mapping
from copy import deepcopy
from dataclasses import dataclass, field

from judge.observed import Answer
from judge.surroundings import (
    BAD_ENDS,
    CATALOG,
    DATABASES,
    EXPORTS,
    FILES,
    ODD_END,
    PATTERNS,
    Panel,
    Setup,
)

HOSTED = (*PATTERNS, CATALOG)
FETCHED = (*DATABASES, *EXPORTS)
EVERYTHING = "everything"
_FEW = 20


@dataclass
class Model:
    """What the server should know.

    - `active` is the setup that the server last accepted.
    - `good` maps each source that has content to its domains, and those to their profiles.
    - `held` has the same for the fetched versions that are held back.
    - `api` is the API's list, which survives while the API is turned off.
    - `texts` has the version that the server last read of each active source that is a text.
    """

    active: Setup = field(default_factory=Setup)
    good: dict[str, dict[str, str]] = field(default_factory=dict)
    held: dict[str, dict[str, str]] = field(default_factory=dict)
    api: dict[str, str] = field(default_factory=dict)
    texts: dict[str, str] = field(default_factory=dict)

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
        texts = self.texts | setup.texts
        self.texts = {source: texts[source] for source in self.sources if source in texts}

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

    def fetch(self, panel: Panel, held: Collection[str], accepted: Collection[str]) -> None:
        """Note that the server has read all sources again, after the operator `accepted` some."""
        offered = self.offered(panel)
        if self.active.is_text and self.active.sql in offered:
            self.texts[self.active.sql] = panel.text
        for name in self.held.keys() & self.sources:
            # Only a catalog can be accepted after its source has failed.
            if name in held or (name == CATALOG and name in accepted):
                offered.setdefault(name, self.held[name])
        self.held = {name: each for name, each in offered.items() if name in held}
        self.good |= {name: each for name, each in offered.items() if name not in held}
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
        assert not is_much(lost, domains, after.texts.get(source, "")), about
        # A source that is turned off takes its domains along, whatever becomes of their profile.
        is_off = ("sql" if source in FETCHED else source) in after.active.off
        if source not in (*HOSTED, "configuration", *FILES) and not is_off:
            profiles = {domains[name] for name in lost}
            assert profiles <= after.active.profiles.keys(), f"{about} with their profile"
        if source in after.sources and source != "configuration":
            assert now.get(source), f"{about}, and is empty"
        if source in FETCHED and after.active.sql in after.sources:
            assert now.get(after.active.sql), f"{about} to a wrong address"


def check_held(model: Model, offered: Mapping[str, Collection[str]], held: Collection[str]) -> None:
    """Check that each held-back source is empty or has lost much (property 7), if it is known."""
    supplied, setup = model.supplied(), model.active
    # A zone file takes precedence over a member of the catalog.
    in_files = {
        name for pattern in PATTERNS if pattern in supplied for name in setup.files[pattern]
    }
    for source in offered.keys() & set(held):
        taken = in_files if source == CATALOG else set()
        old, new = supplied.get(source, {}).keys() - taken, set(offered[source]) - taken
        assert old - new, f"property 7: {source} is held back, but has lost nothing"
        assert not new or is_much(old - new, old, model.texts.get(source, "")), (
            f"property 7: {source} is held back for {len(old - new)} of {len(old)} domains"
        )


def check_refusal(model: Model, setup: Setup) -> None:
    """Check that a refused setup takes away many domains, a whole source or a profile (property 7).

    It counts what each source loses, even if another one has it, so it allows too much.
    """
    after = deepcopy(model)
    after.load(setup, ())
    before, now = model.supplied(), after.supplied()
    lost = {source: before[source].keys() - now.get(source, {}).keys() for source in before}
    count = sum(map(len, lost.values()))
    is_emptied = any(names and not now.get(source) for source, names in lost.items())
    is_renamed = count and setup.second != model.active.second
    assert count > _FEW or is_emptied or is_renamed, f"property 7: refused for {count} domains"


def is_much(lost: Collection[str], domains: Collection[str], text: str = "") -> bool:
    """Return whether a list of `domains` would be held back for this loss, given its new `text`."""
    if len(lost) > _FEW and (len(lost) > len(domains) / 10 or text.endswith(ODD_END)):
        return True
    return bool(lost) and _ends_badly(text, lost, domains)


def _ends_badly(text: str, lost: Collection[str], domains: Collection[str]) -> bool:
    """Return whether a text ends with an error, NULs, or a new name that is part of a lost one."""
    unfinished = text.rpartition("\n")[2]
    is_new = unfinished != "" and unfinished not in domains
    is_corrected = len(lost) == 1 and "." in unfinished
    is_cut = is_new and not is_corrected and any(name.startswith(unfinished) for name in lost)
    is_odd = len(lost) > _FEW and text.endswith(BAD_ENDS[-1])
    return is_cut or is_odd or text.endswith((*BAD_ENDS[:-1], "\0"))
