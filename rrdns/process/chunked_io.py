"""Reads and writes large files in pieces.

Many kernels do not preempt a thread during a system call. Reading a list of a million domains in
one call takes milliseconds, which would delay a thread that answers queries on the same core.
"""

from io import BytesIO
from math import inf
from typing import BinaryIO

# Reading or writing one chunk of this size takes the kernel about 20 microseconds.
PIECE_BYTES = 1 << 17


def read_in_pieces(file: BinaryIO, stop_after: float = inf) -> bytes:
    """Read the rest of a file in chunks; stop early after more than `stop_after` bytes."""
    content = BytesIO()
    while content.tell() <= stop_after and (piece := file.read(PIECE_BYTES)):
        content.write(piece)
    return content.getvalue()


def write_in_pieces(file: BinaryIO, data: bytes | bytearray) -> None:
    """Write all data to a file, in chunks."""
    starts = range(0, len(data), PIECE_BYTES)
    file.writelines(data[start : start + PIECE_BYTES] for start in starts)
