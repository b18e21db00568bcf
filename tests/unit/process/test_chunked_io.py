"""Tests that large files are read and written in chunks, without changing their content."""

from collections.abc import Iterable
from pathlib import Path
from typing import BinaryIO, cast

from rrdns.process.chunked_io import PIECE_BYTES, read_in_pieces, write_in_pieces


class Counted:
    """Wraps a file, and records the number of bytes in each read or write."""

    def __init__(self, file: BinaryIO) -> None:
        self.file = file
        self.sizes: list[int] = []

    def read(self, octets: int) -> bytes:
        found = self.file.read(octets)
        self.sizes.append(len(found))
        return found

    def writelines(self, pieces: Iterable[bytes]) -> None:
        for piece in pieces:
            self.sizes.append(len(piece))
            self.file.write(piece)


def test_a_file_in_pieces(tmp_path: Path) -> None:
    path, octets = tmp_path / "file", bytes(range(256)) * 2000
    with path.open("wb") as file:
        written = Counted(file)
        write_in_pieces(cast("BinaryIO", written), octets)
    with path.open("rb") as file:
        read = Counted(file)
        assert read_in_pieces(cast("BinaryIO", read)) == octets
    assert max(written.sizes + read.sizes) == PIECE_BYTES
