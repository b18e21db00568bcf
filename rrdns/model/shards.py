"""Immutable mappings split into shards, so that an update copies only a few small dicts.

Updating an immutable dict of 100,000 names means copying all of it. `Shards` spreads its names over
many small dicts by hash. An updated version copies the affected dicts and shares the rest, which
also makes two versions cheap to compare.
"""

from collections.abc import Collection, Iterator, Mapping
from itertools import chain, compress
from operator import is_, is_not
from typing import Any, cast

from rrdns.model.names import Name

# Names per shard: the target for a new mapping, and the average at which it is resharded. An update
# copies one or two shards, and visits each of the others about ten times.
_NAMES_PER_SHARD = 256
_MAX_NAMES_PER_SHARD = 2048
_MISSING = object()


class Shards[Value](Mapping[Name, Value]):
    """An immutable mapping of names, sharded by hash: a name is in `parts[hash(name) & mask]`.

    The number of parts is a power of two.
    """

    __slots__ = ("_count", "mask", "parts")

    def __init__(self, parts: tuple[dict[Name, Value], ...], count: int) -> None:
        self.parts = parts
        self.mask = len(parts) - 1
        self._count = count

    @classmethod
    def of(cls, values: Mapping[Name, Value]) -> Shards[Value]:
        """Return a mapping with these values."""
        mask = (1 << (len(values) // _NAMES_PER_SHARD).bit_length()) - 1
        parts: tuple[dict[Name, Value], ...] = tuple({} for _ in range(mask + 1))
        for name, value in values.items():
            parts[hash(name) & mask][name] = value
        return cls(parts, len(values))

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[Name]:
        for part in self.parts:
            yield from part

    def __contains__(self, name: object) -> bool:
        return name in self.parts[hash(name) & self.mask]

    def __getitem__(self, name: Name) -> Value:
        return self.parts[hash(name) & self.mask][name]

    def changed(self, put: Mapping[Name, Value], drop: Collection[Name] = ()) -> Shards[Value]:
        """Return this mapping with the values of `put`, and without the names of `drop`."""
        if not put and not drop:
            return self
        parts = list(self.parts)
        copied: dict[int, dict[Name, Value]] = {}
        count = self._count
        for name in chain(drop, put):
            number = hash(name) & self.mask
            part = copied.get(number)
            if part is None:
                part = parts[number] = copied[number] = parts[number].copy()
            count -= len(part)
            if name in put:
                part[name] = put[name]
            else:
                part.pop(name, None)
            count += len(part)
        updated = Shards(tuple(parts), count)
        return updated if count <= _MAX_NAMES_PER_SHARD * len(parts) else Shards.of(updated)


def differing[Key, Value](old: Mapping[Key, Value], new: Mapping[Key, Value]) -> list[Key]:
    """Return the keys that were added or removed, or whose values are not identical."""
    if old is new:
        return []
    if isinstance(old, Shards) and isinstance(new, Shards) and old.mask == new.mask:
        return [*_differing(*parts) for parts in _changed_shards(old, new)]
    return _differing(old, new)


def _changed_shards(old: Any, new: Any) -> Iterator[tuple[dict[Any, Any], dict[Any, Any]]]:
    """Return the (old, new) pairs of shards that are not identical: usually one or two."""
    return compress(
        zip(old.parts, new.parts, strict=True), map(is_not, old.parts, new.parts, strict=True)
    )


def only_in_one[Key, Value](old: Mapping[Key, Value], new: Mapping[Key, Value]) -> list[Key]:
    """Return the keys that are in one of the two mappings only."""
    if old is new:
        return []
    if isinstance(old, Shards) and isinstance(new, Shards) and old.mask == new.mask:
        # Skip shards with identical keys, which is common when many zones change only in content.
        parts = (each for each in _changed_shards(old, new) if not _have_same_keys(*each))
        return list(chain.from_iterable(one.keys() ^ other.keys() for one, other in parts))
    return list(old.keys() ^ new.keys())


def _differing[Key, Value](old: Mapping[Key, Value], new: Mapping[Key, Value]) -> list[Key]:
    if type(old) is dict and type(new) is dict and _have_same_keys(old, new):
        return list(compress(new, map(is_not, old.values(), new.values(), strict=True)))
    missing = cast("Value", _MISSING)
    changed_keys = [key for key, value in new.items() if old.get(key, missing) is not value]
    return changed_keys + [key for key in old if key not in new]


def _have_same_keys[Key, Value](one: dict[Key, Value], other: dict[Key, Value]) -> bool:
    """Return whether two dicts have the same objects as keys, in the same order."""
    return len(one) == len(other) and all(map(is_, one, other, strict=True))
