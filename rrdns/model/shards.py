"""Mappings of names in parts, so that a change copies only a few of them.

A dict of a hundred thousand names is copied whole for one of them. `Shards` spreads its names over
many small dicts by their hashes: a changed one copies the dicts that change, and shares the others
with the one before it. So two of them also show quickly where they differ. `OrderedShards` does the
same for keys whose order counts and that seldom come or go.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import chain, islice, starmap
from typing import Any, TypeVar, cast

from rrdns.model.domain_loops import have_same_keys, other_places, other_values
from rrdns.model.names import Name

with suppress(ImportError):
    from rrdns.model._domain_loops import have_same_keys, other_places, other_values

Key = TypeVar("Key")
Value = TypeVar("Value")

# Names for each part: when a mapping is made, and when it has grown so far that it is spread anew.
# A change copies a part or two, and looks at each of the others some ten times.
_FEW = 256
_MANY = 2048
_MISSING = object()


class Shards(Mapping[Name, Value]):
    """An immutable mapping of names. `parts[hash(name) & mask]` is the dict that may have a name.

    The number of parts is a power of two.
    """

    __slots__ = ("_count", "mask", "parts")

    def __init__(self, parts: tuple[dict[Name, Value], ...], count: int) -> None:
        self.parts = parts
        self.mask = len(parts) - 1
        self._count = count

    @classmethod
    def of(cls, values: Mapping[Name, Value]) -> "Shards[Value]":
        """Return a mapping with these values."""
        mask = (1 << (len(values) // _FEW).bit_length()) - 1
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

    def changed(self, put: Mapping[Name, Value], drop: Collection[Name] = ()) -> "Shards[Value]":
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
        found = Shards(tuple(parts), count)
        return found if count <= _MANY * len(parts) else Shards.of(found)

    def each(self, change: Callable[[dict[Name, Value]], dict[Name, Value]]) -> "Shards[Value]":
        """Return a mapping with what `change` makes of each part: other values for its names."""
        return Shards(tuple(map(change, self.parts)), self._count)

    def revised(
        self,
        before: "Shards[Value]",
        change: Callable[[dict[Name, Value], dict[Name, Value]], dict[Name, Value]],
    ) -> "Shards[Value]":
        """Return this mapping with what `change` makes of each part that is another one before.

        It gets the part of before, too, and returns other values for the new one's names.
        """
        parts, others = list(self.parts), before.parts
        if self.mask != before.mask:
            others = tuple(
                {name: before[name] for name in part if name in before} for part in parts
            )
        for number in other_places(others, self.parts):
            made = change(parts[number], others[number])
            # The same part shows that nothing changed.
            parts[number] = others[number] if made == others[number] else made
        return Shards(tuple(parts), self._count)


class OrderedShards(Mapping[Key, Value]):
    """An immutable mapping that keeps the order of its keys: `parts` has them one after the other.

    `places` has the number of each key's part. Another value for a key copies one part; a key that
    is added or removed costs all.
    """

    __slots__ = ("parts", "places")

    def __init__(self, parts: tuple[dict[Key, Value], ...], places: Mapping[Key, int]) -> None:
        self.parts = parts
        self.places = places

    @classmethod
    def of(cls, values: Mapping[Key, Value]) -> "OrderedShards[Key, Value]":
        """Return a mapping with these values."""
        items = iter(values.items())
        parts = tuple(iter(lambda: dict(islice(items, _FEW)), {}))
        return cls(parts, {key: number for number, part in enumerate(parts) for key in part})

    def __len__(self) -> int:
        return len(self.places)

    def __iter__(self) -> Iterator[Key]:
        return iter(self.places)

    def __contains__(self, key: object) -> bool:
        return key in self.places

    def __getitem__(self, key: Key) -> Value:
        return self.parts[self.places[key]][key]

    def replaced(self, values: Mapping[Key, Value]) -> "OrderedShards[Key, Value]":
        """Return a mapping with these values alone, which shares with this one what is the same."""
        if list(values) != list(self):
            return OrderedShards.of(values)
        return self.changed({key: new for key, new in values.items() if new is not self[key]})

    def changed(
        self, put: Mapping[Key, Value], drop: Collection[Key] = ()
    ) -> "OrderedShards[Key, Value]":
        """Return this mapping with the values of `put`, and without the keys of `drop`."""
        gone = {key for key in drop if key in self.places and key not in put}
        if gone or not put.keys() <= self.places.keys():
            values = {key: part[key] for part in self.parts for key in part if key not in gone}
            return OrderedShards.of({**values, **put})
        copied: dict[int, dict[Key, Value]] = {}
        for key, value in put.items():
            number = self.places[key]
            if number not in copied:
                copied[number] = self.parts[number].copy()
            copied[number][key] = value
        parts = tuple(copied.get(number, part) for number, part in enumerate(self.parts))
        # The same object shows that nothing changed.
        return OrderedShards(parts, self.places) if copied else self


def differing(old: Mapping[Key, Value], new: Mapping[Key, Value]) -> list[Key]:
    """Return the keys with different objects in the two mappings, or in one of them only.

    This takes a few nanoseconds for each key if both have the same keys in the same order.
    """
    return list(each_differing(old, new))


def each_differing(old: Mapping[Key, Value], new: Mapping[Key, Value]) -> Iterable[Key]:
    """Return them one after the other, for those who may need only the first."""
    if old is new:
        return ()
    # To ask for the very type takes a tenth of the time: a Mapping asks its subclasses, too.
    if (type(old) is Shards and type(new) is Shards and old.mask == new.mask) or (
        type(old) is OrderedShards and type(new) is OrderedShards and old.places is new.places
    ):
        return chain.from_iterable(starmap(_differing, _others(old, new)))
    return _differing(old, new)


def _others(old: Any, new: Any) -> Iterator[tuple[dict[Any, Any], dict[Any, Any]]]:
    """Return the parts that differ: of hundreds, one or two."""
    places = other_places(old.parts, new.parts)
    return ((old.parts[place], new.parts[place]) for place in places)


def only_in_one(old: Mapping[Key, Value], new: Mapping[Key, Value]) -> list[Key]:
    """Return the keys that are in one of the two mappings only."""
    if old is new:
        return []
    if isinstance(old, Shards) and isinstance(new, Shards) and old.mask == new.mask:
        # Of zones that all changed at once, the names are the same objects in the same order.
        parts = (each for each in _others(old, new) if not have_same_keys(*each))
        return list(chain.from_iterable(one.keys() ^ other.keys() for one, other in parts))
    if isinstance(old, OrderedShards) and isinstance(new, OrderedShards):
        same = old.places is new.places
        return [] if same else [cast("Key", key) for key in old.places.keys() ^ new.places.keys()]
    return list(old.keys() ^ new.keys())


def _differing(old: Mapping[Key, Value], new: Mapping[Key, Value]) -> list[Key]:
    if type(old) is dict and type(new) is dict and have_same_keys(old, new):
        return other_values(old, new)
    missing = cast("Value", _MISSING)
    found = [key for key, value in new.items() if old.get(key, missing) is not value]
    return found + [key for key in old if key not in new]
