"""Reads and writes large files in pieces.

Many kernels finish a system call before they let another thread have its core. A call for the list
of a million domains takes milliseconds, for which a thread that answers would have to wait.
"""

from io import BytesIO
from typing import BinaryIO

# The kernel takes some 20 microseconds for such a piece.
PIECE_OCTETS = 1 << 17


def read_in_pieces(file: BinaryIO) -> bytes:
    """Return the rest of a file."""
    found = BytesIO()
    while piece := file.read(PIECE_OCTETS):
        found.write(piece)
    return found.getvalue()


def write_in_pieces(file: BinaryIO, octets: bytes | bytearray) -> None:
    """Write all octets to a file."""
    starts = range(0, len(octets), PIECE_OCTETS)
    file.writelines(octets[start : start + PIECE_OCTETS] for start in starts)
