"""Reports the names of the API's list and of fetched lists that are not served."""

import logging
import re
from dataclasses import replace
from itertools import islice

from rrdns.config.lists.claims import Lists
from rrdns.config.lists.name_validation import RejectedNames, note_contested
from rrdns.config.lists.served import without_profile
from rrdns.model.abridged import abridged
from rrdns.model.domain_changes import differences
from rrdns.model.domains import DomainMap
from rrdns.model.names import to_bare_text
from rrdns.model.settings import Config
from rrdns.model.sources import API, SourceState
from rrdns.status.concerns import Concern, Level

_log = logging.getLogger("rrdns.sources")

_SHOWN = 5
# A row's line number changes whenever a domain is added above it.
_LINE_NUMBER = re.compile(r"^line \d+: ")


class SkippedNames:
    """Remembers the skipped names of each list, so that each one is logged once."""

    def __init__(self) -> None:
        self._by_source: dict[str, RejectedNames] = {}

    def note(self, source: str, skipped: RejectedNames) -> None:
        """Record what a source's list skips now, and log the names that it did not skip before."""
        before = self._by_source.get(source, RejectedNames())
        self._by_source[source] = skipped
        known = {_LINE_NUMBER.sub("", text) for text in before.first}
        new = [text for text in skipped.first if _LINE_NUMBER.sub("", text) not in known]
        if (count := skipped.missing_profiles.total()) > before.missing_profiles.total():
            _log.warning("event=profile_gone source=%s domains=%d", source, count)
        # Only the first messages are kept, so further names may show in the count alone.
        for text in new[:_SHOWN] or skipped.first[-1:] * (skipped.count > before.count):
            _log.warning("event=names_left_out source=%s names=%d: %s", source, skipped.count, text)

    def has_any(self, source: str) -> bool:
        """Return whether a source's list skips any name."""
        return bool(self._by_source.get(source, RejectedNames()).count)

    def forget(self, source: str) -> None:
        """Forget a source that was removed or changed."""
        self._by_source.pop(source, None)

    def counted(self, source: str, state: SourceState) -> SourceState:
        """Return a source's state with its skipped names."""
        skipped = self._by_source.get(source, RejectedNames())
        return replace(state, odd=skipped.count, first_odd=next(iter(skipped.first), None))

    def concerns(self) -> list[Concern]:
        """Return a warning for each list with valid domains that lack only their profile."""
        return [
            Concern(
                Level.WARNING,
                f"{each.missing_profiles.total()} of the domains of {source} are not served,"
                f" because there is no profile {abridged([*each.missing_profiles], _SHOWN)}: add"
                " the profile, or give them another one",
            )
            for source, each in self._by_source.items()
            if each.missing_profiles
        ]


def skipped_by_api(content: DomainMap, lists: Lists, config: Config) -> RejectedNames:
    """Return the names of the API's list that are not served as that list says."""
    skipped, served = RejectedNames(), lists[API]
    if count := len(content) - len(served):
        names = islice((name for name, _, _ in differences(content, served)), _SHOWN)
        shown = abridged([to_bare_text(name) for name in names], _SHOWN, count)
        skipped.note([f"{shown}: one of your zones has that name, or the profile is gone"], count)
    if count and (missing := without_profile(content, config)):
        skipped.missing_profiles = missing
    if len(config.profiles) > 1:
        note_contested(skipped, lists, API, served)
    return skipped


def changes_shared_name(lists: Lists, source: str, domains: DomainMap) -> bool:
    """Return whether a source's new `domains` change a name that another list has too."""
    others = [each for name, each in lists.items() if name != source]
    changed = (name for name, _, _ in differences(lists[source], domains))
    return any(name in each for name in changed for each in others)
