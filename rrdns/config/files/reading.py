"""Reads files with a timeout, along with the metadata that shows whether they have changed."""

import errno
import fnmatch
import glob
import os
import zlib
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from io import BytesIO
from pathlib import Path
from typing import BinaryIO

from rrdns.config.sources import SourceFile
from rrdns.model.texts import in_utf_8, is_utf_16
from rrdns.process.threads import TimeoutRunner

MAX_FILE_BYTES = 128 << 20
# The base timeout for reading a file; large files and batches get extra time.
_SECONDS = 2.0
_BYTES_PER_SECOND = 5_000_000
_FILES_PER_SECOND = 1000
# The timeout for a glob: a directory may have a hundred thousand files on a busy machine.
_FIND_SECONDS = 60.0
_SMALL_BYTES = 1 << 16
# After this many timeouts in one directory, its file server is assumed to be down.
_MAX_TIMEOUTS = 5
# A special device number for `Stamp`: it marks metadata that describes a glob pattern's matches
# instead of a file.
_LISTING = -1


@dataclass(frozen=True, slots=True)
class Stamp:
    """A file's inode, size and times, compared to detect that it has changed.

    - `permissions` stands for the mode, owner and group: a change there may make a file readable.
    - `ctime_ns` reveals a write that kept the size and the modification time, as `cp -p` can.
    - `checksum` is that of the content, if the file was read.
    """

    device: int
    inode: int
    octets: int
    changed_ns: int
    permissions: int = 0
    ctime_ns: int = 0
    checksum: int | None = field(default=None, compare=False)

    @property
    def is_listing(self) -> bool:
        """Whether this describes the set of files that match a glob pattern, not one file."""
        return self.device == _LISTING


class Reader:
    """Reads files in a worker thread, so that a read that hangs fails after a few seconds."""

    def __init__(self) -> None:
        self._patience = TimeoutRunner()
        self._ahead: dict[str, tuple[Stamp | None, SourceFile]] = {}
        # The number of reads that timed out, by directory.
        self._hung: Counter[str] = Counter()

    def read_ahead(self, paths: Sequence[str]) -> None:
        """Read the small files among `paths` in one batch, and cache them for `read`.

        On a busy machine, handing one file to the worker thread takes longer than reading it.
        """
        seconds = _SECONDS + len(paths) / _FILES_PER_SECOND
        paths = [path for path in paths if not self._is_unresponsive(path)]
        with suppress(TimeoutError):
            self._ahead = self._patience.run(seconds, read_together, paths)

    def has(self, path: str) -> bool:
        """Return whether `read_ahead` has cached a file."""
        return path in self._ahead

    def read(self, path: str) -> tuple[Stamp | None, SourceFile]:
        """Return a file's metadata, taken just before reading, and its content or read error."""
        if path in self._ahead:
            return self._ahead.pop(path)
        if self._is_unresponsive(path):
            return None, SourceFile(
                path, failure="skipped, because reading other files in the same directory timed out"
            )
        try:
            file_stamp, small = self._patience.run(_SECONDS, _read_small, path)
            if small is not None:
                return file_stamp, small
            seconds = (
                _SECONDS + (0 if file_stamp is None else file_stamp.octets) / _BYTES_PER_SECOND
            )
            source = self._patience.run(seconds, read_file, path)
            return file_stamp and replace(file_stamp, checksum=zlib.crc32(source.data)), source
        except TimeoutError:
            # The read timed out, for example on a FIFO without a writer or a dead file server.
            self._hung[os.path.dirname(path)] += 1  # noqa: PTH120
            return None, SourceFile(path, failure=f"reading timed out after {_SECONDS:g} s")

    def _is_unresponsive(self, path: str) -> bool:
        """Return whether to skip a file because too many reads in its directory timed out.

        Each further attempt would cost another timeout and leave another thread stuck.
        """
        return bool(self._hung) and self._hung[os.path.dirname(path)] >= _MAX_TIMEOUTS  # noqa: PTH120

    def find(self, pattern: str) -> list[str]:
        """Return the files that match a glob pattern, sorted.

        Raises OSError if the directory cannot be listed, and TimeoutError if the disk hangs.
        """
        return self._patience.run(_FIND_SECONDS, find, pattern)

    def stamps(self, paths: Sequence[str]) -> list[Stamp | None]:
        """Return the current metadata (`Stamp`) of each file; None for all if the disk hangs."""
        try:
            return self._patience.run(_SECONDS + len(paths) / _FILES_PER_SECOND, _stamps, paths)
        except TimeoutError:
            return [None] * len(paths)

    def close(self) -> None:
        """Stop the worker thread."""
        self._patience.close()


def stamp(path: str | os.PathLike[str]) -> Stamp | None:
    """Return the change-detection metadata of a file or glob; None if the file is not found."""
    try:
        status = os.stat(path)  # noqa: PTH116 - faster than Path, for very many files
    except OSError, ValueError:
        pattern = os.fspath(path)
        if not glob.has_magic(pattern):
            return None
        try:
            return listing(find(pattern))
        except OSError:
            return listing(())
    return _stamp_of(status)


def restamp(
    path: str, known: Stamp | None, checked: dict[str, Stamp] | None = None
) -> Stamp | None:
    """Return a file's metadata, or `known` if only its ctime has changed, and not its content.

    A new hard link changes the ctime too, and so does a `chown` to the same owner. `checked`
    collects the checksums of such files, so that the next call need not read them again.
    """
    now = stamp(path)
    if now is None or known is None or now.ctime_ns == known.ctime_ns:
        return now
    if replace(now, ctime_ns=known.ctime_ns) != known:
        return now
    if not now.octets:
        # A pipe has no size, and must not be read again.
        return known
    checked = {} if checked is None else checked
    if checked.get(path) != now:
        checked[path] = replace(now, checksum=zlib.crc32(read_file(path).data))
    return known if checked[path].checksum == known.checksum else now


def _stamp_of(at: os.stat_result, checksum: int | None = None) -> Stamp:
    permissions = _permissions(at.st_mode, at.st_uid, at.st_gid)
    return Stamp(
        at.st_dev, at.st_ino, at.st_size, at.st_mtime_ns, permissions, at.st_ctime_ns, checksum
    )


# Cached, so that a hundred thousand stamps share one number.
@cache
def _permissions(mode: int, user: int, group: int) -> int:
    return hash((mode, user, group))


def find(pattern: str) -> list[str]:
    """Return the files that match a glob, sorted; raises OSError for an unreadable directory."""
    directory, last = os.path.split(pattern)
    if glob.has_magic(directory) or not glob.has_magic(last):
        # glob ignores every error, also that of a directory which the pattern names.
        with suppress(FileNotFoundError, NotADirectoryError):
            os.lstat(pattern)
        names = glob.glob(pattern)  # noqa: PTH207
        return sorted(name for name in names if not Path(name).is_dir())
    # scandir avoids a stat call for each file, which is slow in a very large directory.
    try:
        with os.scandir(directory or os.curdir) as entries:
            files = [entry.name for entry in entries if not entry.is_dir()]
    except FileNotFoundError, NotADirectoryError:
        return []
    is_hidden = last.startswith(".")
    matches = (name for name in fnmatch.filter(files, last) if name.startswith(".") is is_hidden)
    return sorted(os.path.join(directory, name) for name in matches)  # noqa: PTH118


def listing(names: Sequence[str]) -> Stamp:
    """Return the change-detection metadata of a glob pattern that matches exactly these files."""
    return Stamp(_LISTING, 0, len(names), zlib.crc32("\0".join(names).encode("utf-8", "replace")))


def read_limited(file: BinaryIO) -> bytes:
    """Return the rest of an open file or pipe; raises OSError, also if it exceeds the limit."""
    content = BytesIO()
    while piece := file.read(_SMALL_BYTES):
        content.write(piece)
        _check_size(content.tell())
    return content.getvalue()


def read_bytes(path: str | os.PathLike[str]) -> bytes:
    """Return a file's contents; raises OSError, also if the file exceeds the size limit."""
    with Path(path).open("rb", buffering=0) as file:
        _check_size(os.fstat(file.fileno()).st_size)
        return read_limited(file)


def _check_size(size_bytes: int) -> None:
    if size_bytes > MAX_FILE_BYTES:
        raise OSError(errno.EFBIG, f"it exceeds the size limit of {MAX_FILE_BYTES >> 20} MiB")


def read_text(path: str | os.PathLike[str]) -> str:
    """Return a text file's contents; raises OSError, or UnicodeDecodeError if it is not UTF-8."""
    return in_utf_8(read_bytes(path)).decode()


def read_file(path: str) -> SourceFile:
    """Return a text file, converted to UTF-8 if it is UTF-16 or UTF-32, or its read error."""
    try:
        # Unbuffered, which is faster when very many small files are read.
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123
            status = os.fstat(file.fileno())
            _check_size(status.st_size)
            return _source_file(path, read_limited(file), status.st_mtime_ns)
    except (OSError, ValueError) as error:
        # open() raises ValueError if the path contains a NUL byte.
        return SourceFile(path, failure=getattr(error, "strerror", None) or str(error))


def _source_file(path: str, data: bytes, changed_ns: int) -> SourceFile:
    return SourceFile(path, in_utf_8(data), changed_ns / 1e9, was_utf_16=is_utf_16(data))


def _read_small(path: str) -> tuple[Stamp | None, SourceFile | None]:
    """Return a file's metadata and its content or read error; a large file is not read."""
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except OSError, ValueError:
        return stamp(path), read_file(path)
    at = None
    try:
        at = os.fstat(descriptor)
        if at.st_size > _SMALL_BYTES:
            return _stamp_of(at), None
        data = os.read(descriptor, at.st_size + 1)
        if len(data) != at.st_size:
            # fstat gave the wrong size: this is a pipe, or the file is being written. Read to the
            # end.
            with open(descriptor, "rb", buffering=0, closefd=False) as file:
                data += read_limited(file)
        source = _source_file(path, data, at.st_mtime_ns)
        return _stamp_of(at, zlib.crc32(source.data)), source
    except OSError as error:
        return at and _stamp_of(at), SourceFile(path, failure=error.strerror or str(error))
    finally:
        os.close(descriptor)


def read_together(paths: Sequence[str]) -> dict[str, tuple[Stamp | None, SourceFile]]:
    """Read many files at once; return metadata and content by path, omitting large files."""
    read: dict[str, tuple[Stamp | None, SourceFile]] = {}
    for path in paths:
        at, small = _read_small(path)
        if small is not None:
            read[path] = at, small
    return read


def _stamps(paths: Sequence[str]) -> list[Stamp | None]:
    return [stamp(path) for path in paths]
