"""A compact, immutable map from domain name to the domain's precomputed signatures.

A "presignature" is one byte string for a domain: an 8-byte layout digest that identifies the signed
RRsets and keys, 8 bytes of expiration and inception in RRSIG format, and 64 bytes for each
signature.

A block concatenates records, each a domain name in wire format followed by its presignature, and
indexes them by sorted name hashes and offsets. The overhead is 12 bytes for each domain, and there
are no per-domain objects for the garbage collector to scan.
"""

from array import array
from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from rrdns.model.names import Name

LAYOUT_BYTES: Final = 8
TIMES_BYTES: Final = 8
SIGNATURE_BYTES: Final = 64
FIRST_SIGNATURE: Final = LAYOUT_BYTES + TIMES_BYTES
_UNSIGNED: Final = (1 << 64) - 1
# Average names per block: the target when blocks are built, and the limit that forces a rebuild.
_FEW, _MANY = 128, 1024


@dataclass(frozen=True, eq=False, slots=True)
class Block:
    """One hash bucket of presignatures; `hashes` are the sorted 64-bit hashes of its names.

    Record i is `records[ends[i]:ends[i + 1]]`.
    """

    hashes: array[int]
    ends: array[int]
    records: bytes

    @classmethod
    def of(cls, records: Mapping[int, bytes]) -> Block:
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
    """An immutable map from domain name to precomputed signatures.

    A name is in `blocks[hash(name) & mask]`; the number of blocks is a power of two. If two names
    collide in the keyed 64-bit hash, only one of them is stored.
    """

    __slots__ = ("_count", "blocks", "mask")

    def __init__(self, blocks: tuple[Block, ...], count: int) -> None:
        self.blocks = blocks
        self.mask = len(blocks) - 1
        self._count = count

    @classmethod
    def of(cls, records: Iterable[bytes], count: int) -> Presignatures:
        """Build the map from about `count` records, each a name followed by its presignature."""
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
        """Return the precomputed signatures of a domain, or None."""
        hashed = hash(name) & _UNSIGNED
        block = self.blocks[hashed & self.mask]
        index = bisect_left(block.hashes, hashed)
        if index == len(block.hashes) or block.hashes[index] != hashed:
            return None
        start = block.ends[index]
        if not block.records.startswith(name, start):
            return None
        return block.records[start + len(name) : block.ends[index + 1]]

    def changed(self, put: Mapping[Name, bytes], drop: Collection[Name] = ()) -> Presignatures:
        """Return a copy with the entries of `put` added and the names of `drop` removed.

        Unchanged blocks are shared with the original.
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
