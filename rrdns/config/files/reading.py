"""Reads files, with the metadata that shows whether they have changed."""

import fnmatch
import glob
import os
import zlib
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from rrdns.config.sources import SourceFile
from rrdns.model.texts import in_utf_8, is_utf_16
from rrdns.process.chunked_io import read_in_pieces
from rrdns.process.threads import Patience

# The limit until the first octets of a file; reading a large one may take longer.
_SECONDS = 2.0
_OCTETS_PER_SECOND = 5_000_000
_FILES_PER_SECOND = 1000
# A directory may have a hundred thousand files, and the machine something else to do.
_FIND_SECONDS = 60.0
_SMALL_OCTETS = 1 << 16
# After this many files of a directory that gave nothing, its file server is away.
_MOST_HUNG = 5
# In the place of a device, for the files that a pattern finds.
_LISTING = -1


class Stamp(NamedTuple):
    """The metadata of a file that changes whenever it is written."""

    device: int
    inode: int
    octets: int
    changed_ns: int

    @property
    def is_listing(self) -> bool:
        """Whether this is the stamp of a pattern: it changes when files come or go."""
        return self.device == _LISTING


def read_small(
    paths: Sequence[str],
    most: int,  # noqa: ARG001 - this is what the compiled function is called with
    stamp: type[Stamp],  # noqa: ARG001
    /,
) -> list[tuple[Stamp, bytes] | None]:
    """Return files of up to `most` octets with their stamps, None for those to be read alone.

    These are all that are no regular files, are not there, or may begin with a byte-order mark.
    """
    return [None] * len(paths)


_read_small_ones = read_small
with suppress(ImportError):
    from rrdns.config.files._reading import read_small as _read_small_ones


class Reader:
    """Reads files one after the other; a file that hangs fails after some seconds."""

    def __init__(self) -> None:
        self._patience = Patience()
        self._ahead: dict[str, tuple[Stamp | None, SourceFile]] = {}
        # By directory, how many files gave nothing.
        self._hung: Counter[str] = Counter()

    def read_ahead(self, paths: Sequence[str]) -> None:
        """Have small files at hand for `read`: one wait for many of them.

        On a busy machine, a wait for the thread that reads takes longer than the file.
        """
        seconds = _SECONDS + len(paths) / _FILES_PER_SECOND
        paths = [path for path in paths if not self._is_away(path)]
        with suppress(TimeoutError):
            self._ahead = self._patience.run(seconds, read_together, paths)

    def has(self, path: str) -> bool:
        """Return whether a file is at hand."""
        return path in self._ahead

    def read(self, path: str) -> tuple[Stamp | None, SourceFile]:
        """Return a file, or why it cannot be read, with the stamp that it had just before."""
        if path in self._ahead:
            return self._ahead.pop(path)
        if self._is_away(path):
            return None, SourceFile(path, failure="other files beside it gave nothing")
        try:
            found, small = self._patience.run(_SECONDS, _read_small, path)
            if small is not None:
                return found, small
            seconds = _SECONDS + (0 if found is None else found.octets) / _OCTETS_PER_SECOND
            return found, self._patience.run(seconds, read_file, path)
        except TimeoutError:
            # A pipe that nobody writes to, a file server that is away.
            self._hung[os.path.dirname(path)] += 1  # noqa: PTH120
            return None, SourceFile(path, failure=f"it gave nothing for {_SECONDS:g} s")

    def _is_away(self, path: str) -> bool:
        """Return whether a directory is given up: each file there costs a wait and a thread."""
        return bool(self._hung) and self._hung[os.path.dirname(path)] >= _MOST_HUNG  # noqa: PTH120

    def find(self, pattern: str) -> list[str]:
        """Return the files that a pattern finds, sorted.

        Raises OSError if nobody may look for them, and TimeoutError if the disk hangs.
        """
        return self._patience.run(_FIND_SECONDS, find, pattern)

    def stamps(self, paths: Sequence[str]) -> list[Stamp | None]:
        """Return the present stamps of files; None for all if the disk hangs."""
        try:
            return self._patience.run(_SECONDS + len(paths) / _FILES_PER_SECOND, _stamps, paths)
        except TimeoutError:
            return [None] * len(paths)

    def close(self) -> None:
        """Read no more."""
        self._patience.close()


def stamp(path: str | os.PathLike[str]) -> Stamp | None:
    """Return the present stamp of a file or pattern, None if there is no readable file."""
    try:
        found = os.stat(path)  # noqa: PTH116 - it is asked for each of very many files
    except (OSError, ValueError):
        pattern = os.fspath(path)
        if not glob.has_magic(pattern):
            return None
        try:
            return listing(find(pattern))
        except OSError:
            return listing(())
    return Stamp(found.st_dev, found.st_ino, found.st_size, found.st_mtime_ns)


def find(pattern: str) -> list[str]:
    """Return the files that a pattern finds, sorted; raises OSError if nobody may look for them."""
    directory, last = os.path.split(pattern)
    if glob.has_magic(directory) or not glob.has_magic(last):
        names = glob.glob(pattern)  # noqa: PTH207
        return sorted(name for name in names if not Path(name).is_dir())
    # In one directory there may be very many, and to ask for each of them takes long.
    try:
        with os.scandir(directory or os.curdir) as entries:
            files = [entry.name for entry in entries if not entry.is_dir()]
    except (FileNotFoundError, NotADirectoryError):
        return []
    is_hidden = last.startswith(".")
    found = (name for name in fnmatch.filter(files, last) if name.startswith(".") is is_hidden)
    return sorted(os.path.join(directory, name) for name in found)  # noqa: PTH118


def listing(names: Sequence[str]) -> Stamp:
    """Return the stamp of a pattern that finds these files."""
    return Stamp(_LISTING, 0, len(names), zlib.crc32("\0".join(names).encode("utf-8", "replace")))


def read_text(path: str | os.PathLike[str]) -> str:
    """Return a text file's contents; raises OSError, or UnicodeDecodeError if it is not UTF-8."""
    return in_utf_8(Path(path).read_bytes()).decode()


def read_file(path: str) -> SourceFile:
    """Return a text file, in UTF-8 if that can be known, or why it cannot be read."""
    try:
        # Without a buffer, because it is asked for each of very many small files.
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123
            changed_ns = os.fstat(file.fileno()).st_mtime_ns
            return _source_file(path, read_in_pieces(file), changed_ns)
    except (OSError, ValueError) as error:
        # ValueError: a NUL in the path.
        return SourceFile(path, failure=getattr(error, "strerror", None) or str(error))


def _source_file(path: str, data: bytes, changed_ns: int) -> SourceFile:
    return SourceFile(path, in_utf_8(data), changed_ns / 1e9, was_utf_16=is_utf_16(data))


def _read_small(path: str) -> tuple[Stamp | None, SourceFile | None]:
    """Return a file's stamp, and the file too if it is small or is not there."""
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except (OSError, ValueError):
        return stamp(path), read_file(path)
    found = None
    try:
        at = os.fstat(descriptor)
        found = Stamp(at.st_dev, at.st_ino, at.st_size, at.st_mtime_ns)
        if at.st_size > _SMALL_OCTETS:
            return found, None
        data = os.read(descriptor, at.st_size + 1)
        if len(data) != at.st_size:
            # The size of a pipe says nothing, and a file may be written at this moment.
            with open(descriptor, "rb", buffering=0, closefd=False) as file:
                data += read_in_pieces(file)
        return found, _source_file(path, data, at.st_mtime_ns)
    except OSError as error:
        return found, SourceFile(path, failure=error.strerror or str(error))
    finally:
        os.close(descriptor)


def read_together(paths: Sequence[str]) -> dict[str, tuple[Stamp | None, SourceFile]]:
    """Return those of the files that are small or are not there, each with its stamp."""
    read: dict[str, tuple[Stamp | None, SourceFile]] = {}
    for path, quick in zip(paths, _read_small_ones(paths, _SMALL_OCTETS, Stamp), strict=True):
        if quick is not None:
            found, data = quick
            read[path] = found, SourceFile(path, data, found.changed_ns / 1e9)
            continue
        at, small = _read_small(path)
        if small is not None:
            read[path] = at, small
    return read


def _stamps(paths: Sequence[str]) -> list[Stamp | None]:
    return [stamp(path) for path in paths]
