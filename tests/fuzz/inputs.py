"""Fuzz seeds and mutations; an input's first byte selects transport and client for the rest."""

import random
import struct
from collections.abc import Iterator, Sequence

from golden.cases import CASES
from support.wire.queries import opt

NOW = 1_700_000_040
MAX_BYTES = 2048
_POINTER = 0xC0
_NUMBERS = (0, 1, 2, 41, 63, 64, 127, 128, 255, 256, 512, 0x3FFF, 0x7FFF, 0x8000, 0xC00C, 0xFFFF)


def packets() -> list[bytes]:
    """Return the query packets of the golden test cases.

    Packets that end after the question are also included with the EDNS DO bit set.
    """
    found = list(dict.fromkeys(case.sent(NOW) for case in CASES))
    bare = [packet for packet in found if len(packet) > 16 and packet[4:12] == b"\0\1" + bytes(6)]
    return found + [packet[:11] + b"\1" + packet[12:] + opt(flags=0x8000) for packet in bare]


def streams(found: Sequence[bytes]) -> list[bytes]:
    """Return what a TCP client sends: some packets in a row, each with its length before it."""
    framed = [struct.pack("!H", len(packet)) + packet for packet in found]
    return [b"".join(framed[start : start + 5]) for start in range(0, len(framed), 5)]


def mutated(seeds: Sequence[bytes], count: int, seed: int) -> Iterator[bytes]:
    """Yield `count` inputs, each a seed with a few changes; the same ones for the same `seed`."""
    dice = random.Random(seed)
    for _ in range(count):
        changed = bytearray(dice.choice(seeds))
        # Prefer few mutations, because a heavily corrupted packet fails the parser's first check.
        for _ in range(dice.choice((0, 1, 1, 1, 2, 4, 8))):
            _change(changed, seeds, dice)
        yield bytes([dice.randrange(256)]) + bytes(changed[:MAX_BYTES])


def _change(data: bytearray, seeds: Sequence[bytes], dice: random.Random) -> None:
    at = dice.randrange(len(data) + 1)
    end = min(len(data), at + dice.choice((1, 2, 4, 12, 40)))
    match dice.randrange(9):
        case 0:
            data[at:end] = bytes(dice.randrange(256) for _ in range(end - at))
        case 1:
            flipped = 1 << dice.randrange(8) ^ (data[at] if at < len(data) else 0)
            data[at : at + 1] = bytes([flipped])
        case 2:
            data[at : at + 2] = struct.pack("!H", dice.choice(_NUMBERS))
        case 3:
            del data[at:end]
        case 4:
            del data[at:]
        case 5:
            data[at:at] = data[at:end]
        case 6:
            data[at : at + 2] = bytes([_POINTER | dice.randrange(2), dice.randrange(256)])
        case 7:
            # Mutate a flag or count in the DNS header, since these affect the parser most.
            place = dice.choice((2, 3, 4, 5, 7, 9, 11))
            data[place : place + 1] = bytes([dice.randrange(4)])
        case _:
            other = dice.choice(seeds)
            data[at:] = other[dice.randrange(len(other) + 1) :]
