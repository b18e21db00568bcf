"""The loops of `rrdns.model.domain_loops` and `rrdns.config.lists.domains`, compiled."""

from array import array
from collections.abc import Mapping

from rrdns.model.domain_loops import Key, Value
from rrdns.model.names import Name

def insert(blob: bytearray, slots: array[int], end: int, names: list[Name], /) -> list[int]:
    """See `rrdns.model.domain_loops.insert`."""

def parents(blob: bytearray, start: int, /) -> tuple[Mapping[Name, int], int]:
    """See `rrdns.model.domain_loops.parents`; raises ValueError for a malformed blob."""

def strangers(
    blob: bytearray, other: bytearray, slots: array[int], numbers: list[int], start: int, /
) -> tuple[list[Name], int]:
    """See `rrdns.model.domain_loops.strangers`; raises ValueError for a malformed blob."""

def tick(
    blob: bytearray, slots: array[int], ticks: bytearray, names: list[Name], number: int, /
) -> tuple[list[int], list[int]]:
    """See `rrdns.model.domain_loops.tick`; raises ValueError if `ticks` is too short."""

def unticked(blob: bytearray, ticks: bytearray, start: int, /) -> tuple[list[Name], int]:
    """See `rrdns.model.domain_loops.unticked`; raises ValueError for a malformed blob."""

def plain_names(piece: bytes) -> list[Name] | None:
    """See `rrdns.config.lists.domains.plain_names`."""

def have_same_keys(one: dict[Key, Value], other: dict[Key, Value], /) -> bool:
    """See `rrdns.model.domain_loops.have_same_keys`."""

def other_values(old: dict[Key, Value], new: dict[Key, Value], /) -> list[Key]:
    """See `rrdns.model.domain_loops.other_values`."""

def other_places(old: tuple[object, ...], new: tuple[object, ...], /) -> list[int]:
    """See `rrdns.model.domain_loops.other_places`."""
