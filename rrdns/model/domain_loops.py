"""Python versions of the hot loops over a domain map; `_domain_loops` has the Cython ones.

They work on the map's `blob` and `slots` (see `domains`). Each call handles one batch of records,
so that it never holds the GIL for long.
"""

import re
from array import array
from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import compress, count
from operator import is_, is_not
from typing import TypeAlias, TypeVar

from rrdns.model.names import Name

Key = TypeVar("Key")
Value = TypeVar("Value")
Slots: TypeAlias = "array[int]"

TAG = 0xFFFFFFFF_00000000
OFFSET = 0x00000000_FFFFFFFF
_RECORD = re.compile(rb"..([^\0]*\0)", re.DOTALL)
_RECORDS = re.compile(rb"(?:..[^\0]*+\0){1,1000}+", re.DOTALL)


def insert(blob: bytearray, slots: Slots, end: int, names: list[Name], /) -> list[int]:
    """Add the records of `names`, which start at offset `end` of `blob`, to the hash table.

    Returns the indexes in `names` of duplicates, whose records are deleted from `blob`.
    """
    mask = len(slots) - 1
    duplicates: list[int] = []
    offset = end + 1
    for index, name in enumerate(names):
        hashed = hash(name)
        place = hashed & mask
        while word := slots[place]:
            if not (word ^ hashed) & TAG and blob.startswith(name, (word & OFFSET) + 1):
                duplicates.append(index)
                del blob[offset - 1 : offset + 1 + len(name)]
                break
            place = (place + 1) & mask
        else:
            slots[place] = hashed & TAG | offset
            offset += len(name) + 2
    return duplicates


def parents(blob: bytearray, start: int, /) -> tuple[Mapping[Name, int], int]:
    """Count the domains under each parent name, for one batch of records from offset `start`.

    Returns the counts and the offset of the next batch.
    """
    names, end = some_names(blob, start, len(blob))
    return Counter(name[1 + name[0] :] for name in names), end


def strangers(
    blob: bytearray, other: bytearray, slots: Slots, numbers: list[int], start: int, /
) -> tuple[list[Name], int]:
    """Return the names in one batch of `blob` that differ in another map, and the next offset.

    A name differs if the other map (`other`, `slots`) lacks it or gives it another profile.
    `numbers` translates this map's profile numbers to the other map's, with -1 for no match.
    """
    names, end = some_names(blob, start, len(blob))
    changed_names = []
    for name in names:
        there = find(other, slots, name)
        if there < 0 or number_of(other, there) != numbers[number_of(blob, start)]:
            changed_names.append(name)
        start += 2 + len(name)
    return changed_names, end


def tick(
    blob: bytearray, slots: Slots, ticks: bytearray, names: list[Name], number: int, /
) -> tuple[list[int], list[int]]:
    """Mark the records of `names` as seen in `ticks`, a bitmap with a bit per two bytes of `blob`.

    Returns two lists of indexes into `names`: the names that have no record or a profile other than
    `number`, and the names that were already marked (duplicates).
    """
    others: list[int] = []
    duplicates: list[int] = []
    for index, name in enumerate(names):
        record = find(blob, slots, name)
        if record >= 0 and is_ticked(ticks, record):
            duplicates.append(index)
            continue
        if record >= 0:
            ticks[record >> 4] |= 1 << (record >> 1 & 7)
        if record < 0 or number_of(blob, record) != number:
            others.append(index)
    return others, duplicates


def unticked(blob: bytearray, ticks: bytearray, start: int, /) -> tuple[list[Name], int]:
    """Return the names in one batch of records not marked in `ticks`, and the next offset."""
    names, end = some_names(blob, start, len(blob))
    unmarked = []
    for name in names:
        if not is_ticked(ticks, start):
            unmarked.append(name)
        start += 2 + len(name)
    return unmarked, end


def is_ticked(ticks: bytearray, record: int) -> bool:
    """Return whether the record at this blob offset is marked as seen in the bitmap."""
    return bool(ticks[record >> 4] >> (record >> 1 & 7) & 1)


def find(blob: bytearray, slots: Slots, name: Name) -> int:
    """Return the offset of a name's record in `blob`, or -1 if it is absent."""
    mask = len(slots) - 1
    hashed = hash(name)
    place = hashed & mask
    while word := slots[place]:
        if not (word ^ hashed) & TAG and blob.startswith(name, (word & OFFSET) + 1):
            return (word & OFFSET) - 1
        place = (place + 1) & mask
    return -1


def names_before(blob: bytearray, end: int) -> Iterator[Name]:
    """Yield the names of all records in `blob` up to offset `end`."""
    start = 0
    while start < end:
        names, start = some_names(blob, start, end)
        yield from names


def some_names(blob: bytearray, start: int, end: int) -> tuple[list[Name], int]:
    """Return the names of up to 1,000 records from offset `start`, and the next offset."""
    batch = _RECORDS.match(blob, start, end)
    stop = batch.end() if batch else end
    return _RECORD.findall(blob, start, stop), stop


def number_of(blob: bytearray, record: int) -> int:
    """Return the profile number stored in the record at this blob offset."""
    return blob[record] << 8 | blob[record + 1]


# --- Comparing the shards of two mappings -----------------------------------------------------


def have_same_keys(one: dict[Key, Value], other: dict[Key, Value], /) -> bool:
    """Return whether two dicts have the same objects as keys, in the same order."""
    return len(one) == len(other) and all(map(is_, one, other))


def other_values(old: dict[Key, Value], new: dict[Key, Value], /) -> list[Key]:
    """Return the keys whose values are not identical; both dicts need the same key order."""
    return list(compress(new, map(is_not, old.values(), new.values())))


def other_places(old: tuple[object, ...], new: tuple[object, ...], /) -> list[int]:
    """Return the indexes at which two tuples of equal length hold non-identical objects."""
    return list(compress(count(), map(is_not, old, new)))
