"""A new version of a long list of domains, compared with the map of the version before.

A name that both have costs a look into the old map, and no memory.
"""

from collections.abc import Sequence
from contextlib import suppress

from rrdns.model.domain_loops import find, is_ticked, number_of, tick, unticked
from rrdns.model.domains import DomainMap, newer_domains
from rrdns.model.names import Name
from rrdns.model.zones import Profile

# Compiled ones are many times quicker, where they are built.
with suppress(ImportError):
    from rrdns.model._domain_loops import tick, unticked


class FarError(Exception):
    """A list differs so much from the known one that it needs a map of its own."""


class Revision:
    """Builds a map that shares the blocks of `known`; used like a `DomainMapBuilder`.

    Its methods raise FarError. It is of no use then, and a builder has to take its place.
    """

    def __init__(self, known: DomainMap) -> None:
        self._known = known
        # Names that the blocks have are ticked there. The others are here, with their profiles.
        self._ticks = bytearray((len(known.blob) >> 4) + 1)
        self._others: dict[Name, Profile] = {}

    def add(self, names: Sequence[Name], profile: Profile) -> list[int]:
        """Add those of `names` that are new; return the indexes of the others."""
        known = self._known
        numbers = (n for n, each in enumerate(known.profiles) if each.name == profile.name)
        found = tick(known.blob, known.slots, self._ticks, list(names), next(numbers, -1))
        others, again = found
        for index in others:
            if names[index] in self._others:
                again.append(index)
            else:
                self._others[names[index]] = profile
        self._look(len(self._others))
        return sorted(again)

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
            self._look(len(put) + len(drop))
        # Until here these are the differences to the blocks.
        for name, before in newer_domains(known).items():
            put.pop(name, None)
            drop.discard(name)
            now = self.get(name)
            if now is None:
                drop.add(name)
            elif before is None or before.name != now.name:
                put[name] = now
        return known.changed(put, drop)

    def _look(self, differing: int) -> None:
        if not self._known or not self._known.has_space(differing):
            raise FarError
