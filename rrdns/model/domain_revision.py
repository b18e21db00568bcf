"""Loads a new version of a long domain list as a diff against the previous domain map.

An unchanged domain costs one lookup in the old map, and no memory.
"""

from collections.abc import Sequence
from contextlib import suppress

from rrdns.model.domain_loops import find, is_ticked, number_of, tick, unticked
from rrdns.model.domains import DomainMap, newer_domains
from rrdns.model.names import Name
from rrdns.model.zones import Profile

# Prefer the much faster Cython versions if the extension is built.
with suppress(ImportError):
    from rrdns.model._domain_loops import tick, unticked


class DiffTooLargeError(Exception):
    """The new list differs too much from the old map to be stored as a diff against it."""


class Revision:
    """Builds a map that shares the blocks of `known`; used like a `DomainMapBuilder`.

    `add` and `build` raise DiffTooLargeError if too many domains differ. The caller must then start
    over with a `DomainMapBuilder`.
    """

    def __init__(self, known: DomainMap) -> None:
        self._known = known
        # Names found in the old map's blob are marked in the `_ticks` bitmap. New names, and names
        # with a changed profile, are kept in `_others`.
        self._ticks = bytearray((len(known.blob) >> 4) + 1)
        self._others: dict[Name, Profile] = {}

    def add(self, names: Sequence[Name], profile: Profile) -> list[int]:
        """Add `names` with this profile; return the indexes of duplicates, which are skipped."""
        known = self._known
        numbers = (n for n, each in enumerate(known.profiles) if each.name == profile.name)
        indexes = tick(known.blob, known.slots, self._ticks, list(names), next(numbers, -1))
        others, duplicates = indexes
        for index in others:
            if names[index] in self._others:
                duplicates.append(index)
            else:
                self._others[names[index]] = profile
        self._require_few_changes(len(self._others))
        return sorted(duplicates)

    def get(self, name: Name) -> Profile | None:
        """Return the profile with which a name was added, None if it was not."""
        known = self._known
        record = find(known.blob, known.slots, name)
        if name in self._others or record < 0 or not is_ticked(self._ticks, record):
            return self._others.get(name)
        return known.profiles[number_of(known.blob, record)]

    def build(self) -> DomainMap:
        """Return the finished map."""
        known, put = self._known, dict(self._others)
        drop: set[Name] = set()
        start = 0
        while start < len(known.blob):
            names, start = unticked(known.blob, self._ticks, start)
            drop.update(names)
            self._require_few_changes(len(put) + len(drop))
        # So far `put` and `drop` are relative to the old map's packed records. Adjust them for the
        # changes that the old map keeps in its overlay.
        for name, before in newer_domains(known).items():
            put.pop(name, None)
            drop.discard(name)
            now = self.get(name)
            if now is None:
                drop.add(name)
            elif before is None or before.name != now.name:
                put[name] = now
        return known.changed(put, drop)

    def _require_few_changes(self, differing: int) -> None:
        if not self._known or not self._known.has_space(differing):
            raise DiffTooLargeError
