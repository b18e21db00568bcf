"""The seals of filtered domains: the signatures that were made ahead for each, in little memory.

A seal consists of octets: 8 that tell its layout (which signatures it has, and of which records), 8
with the end and the beginning of their validity as RRSIG has them, and 64 for each signature.

Blocks hold the seals, one record after the other: the domain's name in wire format, then its seal.
Beside a block are the hashes of its names in their order, and where each record begins. So a domain
costs 12 octets beyond its name and its seal, and the garbage collector has nothing to look at.
"""

from array import array
from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from rrdns.model.names import Name

LAYOUT_OCTETS: Final = 8
TIMES_OCTETS: Final = 8
SIGNATURE_OCTETS: Final = 64
FIRST_SIGNATURE: Final = LAYOUT_OCTETS + TIMES_OCTETS
_UNSIGNED: Final = (1 << 64) - 1
# Names for each block: when all are made anew, and when they have grown so far.
_FEW, _MANY = 128, 1024


@dataclass(frozen=True, eq=False, slots=True)
class Block:
    """The seals of some domains: `hashes` in their order, as unsigned numbers of 64 bits.

    `ends` has where the record of each ends in `records`, after a 0.
    """

    hashes: "array[int]"
    ends: "array[int]"
    records: bytes

    @classmethod
    def of(cls, records: Mapping[int, bytes]) -> "Block":
        """Return a block of records by the hashes of their names."""
        hashes, ends, end = sorted(records), array("I", [0]), 0
        for hashed in hashes:
            end += len(records[hashed])
            ends.append(end)
        return cls(array("Q", hashes), ends, b"".join(records[hashed] for hashed in hashes))

    def by_hash(self) -> dict[int, bytes]:
        """Return the records by the hashes of their names."""
        return dict(zip(self.hashes, self, strict=True))

    def __iter__(self) -> Iterator[bytes]:
        for index in range(len(self.hashes)):
            yield self.records[self.ends[index] : self.ends[index + 1]]


class Presignatures:
    """The seals of domains by their names. Nothing changes an object once it is there.

    `blocks[hash(name) & mask]` is the block that may have a name; their number is a power of two.
    Of two names with one hash of 64 bits, which is keyed, one has no seal.
    """

    __slots__ = ("_count", "blocks", "mask")

    def __init__(self, blocks: tuple[Block, ...], count: int) -> None:
        self.blocks = blocks
        self.mask = len(blocks) - 1
        self._count = count

    @classmethod
    def of(cls, records: Iterable[bytes], count: int) -> "Presignatures":
        """Return the seals of about `count` records, each a name and its seal."""
        number = 1 << (count // _FEW).bit_length()
        found: list[dict[int, bytes]] = [{} for _ in range(number)]
        for record in records:
            hashed = hash(record[: record.index(0) + 1]) & _UNSIGNED
            found[hashed & (number - 1)][hashed] = record
        return cls(tuple(map(Block.of, found)), sum(map(len, found)))

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[bytes]:
        """Yield all records."""
        for block in self.blocks:
            yield from block

    def get(self, name: Name) -> bytes | None:
        """Return the seal of a domain, None if it has none."""
        hashed = hash(name) & _UNSIGNED
        block = self.blocks[hashed & self.mask]
        index = bisect_left(block.hashes, hashed)
        if index == len(block.hashes) or block.hashes[index] != hashed:
            return None
        start = block.ends[index]
        if not block.records.startswith(name, start):
            return None
        return block.records[start + len(name) : block.ends[index + 1]]

    def changed(self, put: Mapping[Name, bytes], drop: Collection[Name] = ()) -> "Presignatures":
        """Return these with the seals of `put`, and without the names of `drop`.

        It shares all blocks but those of the names.
        """
        changes: dict[int, dict[int, bytes | None]] = {}
        for name in (*drop, *put):
            hashed = hash(name) & _UNSIGNED
            record = name + put[name] if name in put else None
            changes.setdefault(hashed & self.mask, {})[hashed] = record
        blocks, count = list(self.blocks), self._count
        for number, some in changes.items():
            records = {**blocks[number].by_hash(), **some}
            count -= len(blocks[number].hashes)
            blocks[number] = Block.of({key: each for key, each in records.items() if each})
            count += len(blocks[number].hashes)
        found = Presignatures(tuple(blocks), count)
        return found if count <= _MANY * len(blocks) else Presignatures.of(found, count)


NO_PRESIGNATURES: Final = Presignatures((Block.of({}),), 0)
