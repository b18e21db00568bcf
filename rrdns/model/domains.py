"""The filtered domains and their profiles, in little memory: a Mapping without an object a name.

Two blocks of plain octets hold it, so that a domain costs at most 26 octets beyond its name, the
garbage collector has nothing to look at, and a compiled executor has nothing to copy:

- `blob`: the records one after another, each the number of its profile (two octets, big-endian)
  and the name in wire format, which ends in its zero octet.
- `slots`: a hash table with linear probing of 64-bit words, a power of two of them and at least
  three for every two names. A word is 0 where it is empty, else the upper 32 bits of the name's
  hash, then one more than the record's offset in `blob`. A name's first place is its hash modulo
  their number. The hash is Python's own of the name's octets (keyed, so that nobody can choose
  names that collide), as an unsigned number of 64 bits.

A name has no zero octet but its last, as no host name has: so a record is compared without knowing
its length, and records are told apart by a regular expression.

A map that is made from another one shares these blocks, and has beside them what differs.
"""

from array import array
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import chain, groupby
from typing import TypeAlias, TypeVar, overload

from rrdns.model.domain_loops import (
    OFFSET,
    TAG,
    Slots,
    find,
    insert,
    names_before,
    parents,
    some_names,
)
from rrdns.model.names import Name
from rrdns.model.shards import Shards
from rrdns.model.zones import Profile

# Compiled ones are many times quicker, where they are built.
with suppress(ImportError):
    from rrdns.model._domain_loops import insert, parents

_Default = TypeVar("_Default")
Newer: TypeAlias = Shards[Profile | None]

MAX_PROFILES = 1 << 16
MAX_BLOB_OCTETS = (1 << 32) - 1
_FEWEST_SLOTS = 8
_BLOCK_SLOTS = 1 << 13
# The most domains that may be newer than the blocks, in addition to one for each 32 domains.
_FEW_NEWER = 256
_NOTHING_NEWER: Newer = Shards.of({})


class DomainMap(Mapping[Name, Profile]):
    """Filtered domains by apex; see the module's words. Nothing changes a map once it is there.

    `profiles` has the profiles by number. `newer` has the domains that differ from the blocks: None
    means one that is gone. Maps are made by `of`, by a builder, or from others by `changed`.
    """

    __slots__ = ("_count", "_mask", "blob", "newer", "profiles", "slots")

    def __init__(
        self,
        blob: bytearray,
        slots: Slots,
        profiles: tuple[Profile, ...],
        count: int,
        newer: Newer | None = None,
    ) -> None:
        self.blob = blob
        self.slots = slots
        self.profiles = profiles
        self.newer = newer
        self._count = count
        self._mask = len(slots) - 1

    @classmethod
    def of(cls, domains: Mapping[Name, Profile]) -> "DomainMap":
        """Return any mapping of domains as a DomainMap: itself if it is one."""
        if isinstance(domains, cls):
            return domains
        builder = DomainMapBuilder(len(domains))
        for name, profile in domains.items():
            builder.add([name], profile)
        return builder.build()

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[Name]:
        names, newer = names_before(self.blob, len(self.blob)), self.newer
        if newer is None:
            return names
        put = (name for name, profile in newer.items() if profile is not None)
        return chain((name for name in names if name not in newer), put)

    def __contains__(self, name: object) -> bool:
        return isinstance(name, bytes) and self.get(name) is not None

    def __getitem__(self, name: Name) -> Profile:
        profile = self.get(name)
        if profile is None:
            raise KeyError(name)
        return profile

    @overload
    def get(self, name: Name, /) -> Profile | None: ...
    @overload
    def get(self, name: Name, /, default: Profile | _Default) -> Profile | _Default: ...
    def get(
        self, name: Name, /, default: Profile | _Default | None = None
    ) -> Profile | _Default | None:
        """Return the profile of a domain, or `default` for what is none."""
        # Every query for a domain comes through here where no compiled executor runs.
        slots, mask, newer = self.slots, self._mask, self.newer
        hashed = hash(name)
        if newer is not None:
            part = newer.parts[hashed & newer.mask]
            if name in part:
                return part[name] or default
        place = hashed & mask
        while word := slots[place]:
            if not (word ^ hashed) & TAG:
                blob, offset = self.blob, word & OFFSET
                if blob.startswith(name, offset + 1):
                    return self.profiles[blob[offset - 1] << 8 | blob[offset]]
            place = (place + 1) & mask
        return default

    def parents(self) -> Mapping[Name, int]:
        """Return the names right above domains, each with the number of domains there."""
        found: Counter[Name] = Counter()
        start = 0
        while start < len(self.blob):
            some, start = parents(self.blob, start)
            found.update(some)
        for name, profile in () if self.newer is None else self.newer.items():
            was_there = find(self.blob, self.slots, name) >= 0
            found[name[1 + name[0] :]] += (profile is not None) - was_there
        # The root has no parent.
        del found[b""]
        return +found

    # --- other maps ---------------------------------------------------------------------------

    def has_space(self, more: int) -> bool:
        """Return whether a changed map can have this many further domains beside the blocks."""
        return len(newer_domains(self)) + more <= _FEW_NEWER + self._count // 32

    def changed(self, put: Mapping[Name, Profile], drop: Collection[Name] = ()) -> "DomainMap":
        """Return a map with the domains of `put` added or given their profile, without `drop`.

        It shares the blocks, so it costs the domains that change. When many are newer than the
        blocks, everything is put into new ones.
        """
        changes: dict[Name, Profile | None] = {name: None for name in drop if name in self}
        changes |= put
        if not changes:
            return self
        count = self._count
        for name, profile in changes.items():
            count += (profile is not None) - (name in self)
        # Of a domain that the blocks never had, nothing is left.
        gone = [
            name
            for name, profile in changes.items()
            if profile is None and find(self.blob, self.slots, name) < 0
        ]
        for name in gone:
            del changes[name]
        newer = newer_domains(self).changed(changes, gone)
        made = DomainMap(self.blob, self.slots, self.profiles, count, newer)
        return made if made.has_space(0) else made.settled()

    def with_profiles(self, profiles: Mapping[str, Profile]) -> "DomainMap":
        """Return a map of the same domains with other profiles of the same names."""
        found = tuple(profiles.get(profile.name, profile) for profile in self.profiles)
        newer = self.newer
        if newer is not None:
            newer = newer.changed(
                {
                    name: profiles.get(profile.name, profile)
                    for name, profile in newer.items()
                    if profile is not None
                }
            )
        return DomainMap(self.blob, self.slots, found, self._count, newer)

    def settled(self) -> "DomainMap":
        """Return a map of the same domains in which none is newer than the blocks."""
        if self.newer is None:
            return self
        builder = DomainMapBuilder(self._count)
        newer, start = set(self.newer), 0
        while start < len(self.blob):
            names, start = some_names(self.blob, start, len(self.blob))
            if not newer.isdisjoint(names):
                names = [name for name in names if name not in newer]
            if len(self.profiles) == 1:
                builder.add(names, self.profiles[0])
            else:
                self._copy(names, builder)
        self._copy([name for name, profile in self.newer.items() if profile], builder)
        return builder.build()

    def _copy(self, names: Iterable[Name], builder: "DomainMapBuilder") -> None:
        for profile, some in groupby(names, self.__getitem__):
            builder.add(list(some), profile)


def have_same_blocks(one: Mapping[Name, Profile], other: Mapping[Name, Profile]) -> bool:
    """Return whether both are maps with the same blocks, whose differences are quickly found."""
    return isinstance(one, DomainMap) and isinstance(other, DomainMap) and one.blob is other.blob


def newer_domains(domains: Mapping[Name, Profile]) -> Newer:
    """Return the domains of a map that differ from its blocks; None marks a removed one."""
    newer = domains.newer if isinstance(domains, DomainMap) else None
    return _NOTHING_NEWER if newer is None else newer


class DomainMapBuilder:
    """Builds a DomainMap of about `expected` names."""

    def __init__(self, expected: int = 0) -> None:
        self._blob = bytearray()
        self._slots = _empty(_slots_for(expected))
        self._profiles: tuple[Profile, ...] = ()
        self._count = 0

    @property
    def so_far(self) -> DomainMap:
        """What was added so far; the next addition ends its life."""
        return DomainMap(self._blob, self._slots, self._profiles, self._count)

    def add(self, names: Sequence[Name], profile: Profile) -> list[int]:
        """Add those of `names` that are new; return the indexes of the others.

        Raises ValueError for a name with a zero octet inside, and where there would be more than
        65,536 profiles, or 4 GiB of names: the builder is of no use then.
        """
        if not names:
            return []
        prefix = self._number(profile).to_bytes(2, "big")
        blob, end = self._blob, len(self._blob)
        # All at once is far quicker than one by one; what turns out not to be new is cut out.
        blob += prefix + prefix.join(names)
        if blob.count(0, end) != len(names) * (1 + prefix.count(0)):
            raise ValueError("the name of a domain ends in its first zero octet")
        if len(blob) > MAX_BLOB_OCTETS:
            raise ValueError(f"more than {MAX_BLOB_OCTETS} octets of domains")
        needed = _slots_for(self._count + len(names))
        if needed > len(self._slots):
            self._resize(needed, end)
        known = insert(blob, self._slots, end, list(names))
        self._count += len(names) - len(known)
        return known

    def get(self, name: Name) -> Profile | None:
        """Return the profile with which a name was added, None if it was not."""
        return self.so_far.get(name)

    def build(self) -> DomainMap:
        """Return the finished map; nothing may be added any more."""
        needed = _slots_for(self._count)
        if needed * 2 < len(self._slots):
            self._resize(needed, len(self._blob))
        return self.so_far

    def _number(self, profile: Profile) -> int:
        for number, known in enumerate(self._profiles):
            if known is profile:
                return number
        if len(self._profiles) == MAX_PROFILES:
            raise ValueError(f"more than {MAX_PROFILES} profiles have domains")
        self._profiles = (*self._profiles, profile)
        return len(self._profiles) - 1

    def _resize(self, count: int, end: int) -> None:
        """Distribute the records before `end` over `count` slots."""
        slots, mask = _empty(count), count - 1
        offset = 1
        for name in names_before(self._blob, end):
            hashed = hash(name)
            place = hashed & mask
            while slots[place]:
                place = (place + 1) & mask
            slots[place] = hashed & TAG | offset
            offset += 2 + len(name)
        self._slots = slots


def _slots_for(count: int) -> int:
    return max(_FEWEST_SLOTS, 1 << (count * 3 // 2).bit_length())


def _empty(count: int) -> Slots:
    # Block by block: to touch so much memory at once would hold up other threads for long.
    slots = array("Q")
    block = bytes(8 * min(count, _BLOCK_SLOTS))
    for _ in range(0, count, _BLOCK_SLOTS):
        slots.frombytes(block)
    return slots


NO_DOMAINS = DomainMapBuilder().build()
