"""The loops over all of a million domains in Python; `_domainloops` is the compiled twin.

They work on the blocks of a domain map (see `domains`). Each call handles a piece of a block, so
that no other thread waits long for the interpreter.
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
    """Enter records of `blob` from `end` on, which are those of `names`, into the slots.

    Returns the indexes of names that were there already; their records are cut out.
    """
    mask = len(slots) - 1
    known: list[int] = []
    offset = end + 1
    for index, name in enumerate(names):
        hashed = hash(name)
        place = hashed & mask
        while word := slots[place]:
            if not (word ^ hashed) & TAG and blob.startswith(name, (word & OFFSET) + 1):
                known.append(index)
                del blob[offset - 1 : offset + 1 + len(name)]
                break
            place = (place + 1) & mask
        else:
            slots[place] = hashed & TAG | offset
            offset += len(name) + 2
    return known


def parents(blob: bytearray, start: int, /) -> tuple[Mapping[Name, int], int]:
    """Return the names right above those of some records from `start` on, and the records' end.

    Each name has the number of the records below it.
    """
    names, end = some_names(blob, start, len(blob))
    return Counter(name[1 + name[0] :] for name in names), end


def strangers(
    blob: bytearray, other: bytearray, slots: Slots, numbers: list[int], start: int, /
) -> tuple[list[Name], int]:
    """Return the names of records from `start` that another map lacks, and the end of the records.

    Or has with another profile: `other` and `slots` are its blocks, and for each number of a
    profile here `numbers` has the one there, -1 where there is none.
    """
    names, end = some_names(blob, start, len(blob))
    found = []
    for name in names:
        there = find(other, slots, name)
        if there < 0 or number_of(other, there) != numbers[number_of(blob, start)]:
            found.append(name)
        start += 2 + len(name)
    return found, end


def tick(
    blob: bytearray, slots: Slots, ticks: bytearray, names: list[Name], number: int, /
) -> tuple[list[int], list[int]]:
    """Tick the records of some names; return the indexes of those that need a closer look.

    The first ones have no record, or one with another profile than `number`; the second ones were
    ticked before. `ticks` has a bit for every two octets of `blob`.
    """
    others: list[int] = []
    again: list[int] = []
    for index, name in enumerate(names):
        record = find(blob, slots, name)
        if record >= 0 and is_ticked(ticks, record):
            again.append(index)
            continue
        if record >= 0:
            ticks[record >> 4] |= 1 << (record >> 1 & 7)
        if record < 0 or number_of(blob, record) != number:
            others.append(index)
    return others, again


def unticked(blob: bytearray, ticks: bytearray, start: int, /) -> tuple[list[Name], int]:
    """Return the names of records from `start` that have no tick, and the end of the records."""
    names, end = some_names(blob, start, len(blob))
    found = []
    for name in names:
        if not is_ticked(ticks, start):
            found.append(name)
        start += 2 + len(name)
    return found, end


def is_ticked(ticks: bytearray, record: int) -> bool:
    """Return whether the record at this offset has a tick."""
    return bool(ticks[record >> 4] >> (record >> 1 & 7) & 1)


def find(blob: bytearray, slots: Slots, name: Name) -> int:
    """Return the offset of a name's record, -1 for none."""
    mask = len(slots) - 1
    hashed = hash(name)
    place = hashed & mask
    while word := slots[place]:
        if not (word ^ hashed) & TAG and blob.startswith(name, (word & OFFSET) + 1):
            return (word & OFFSET) - 1
        place = (place + 1) & mask
    return -1


def names_before(blob: bytearray, end: int) -> Iterator[Name]:
    """Yield the names of the records before `end`."""
    start = 0
    while start < end:
        names, start = some_names(blob, start, end)
        yield from names


def some_names(blob: bytearray, start: int, end: int) -> tuple[list[Name], int]:
    """Return the names of some records between `start` and `end`, and where those records end."""
    found = _RECORDS.match(blob, start, end)
    stop = found.end() if found else end
    return _RECORD.findall(blob, start, stop), stop


def number_of(blob: bytearray, record: int) -> int:
    """Return the number of a record's profile."""
    return blob[record] << 8 | blob[record + 1]


# --- parts of mappings ------------------------------------------------------------------------


def have_same_keys(one: dict[Key, Value], other: dict[Key, Value], /) -> bool:
    """Return whether two dicts have the same objects as keys, in the same order."""
    return len(one) == len(other) and all(map(is_, one, other))


def other_values(old: dict[Key, Value], new: dict[Key, Value], /) -> list[Key]:
    """Return the keys with other objects; both dicts have the same keys in the same order."""
    return list(compress(new, map(is_not, old.values(), new.values())))


def other_places(old: tuple[object, ...], new: tuple[object, ...], /) -> list[int]:
    """Return where two tuples of the same length have other objects."""
    return list(compress(count(), map(is_not, old, new)))
