"""Archives the last accepted configuration and its files, as a fallback for the next start."""

import json
import os
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rrdns.config.lists.shrinking import Counts
from rrdns.store.guard import guard
from rrdns.store.json_files import read_json, restored, write_json
from rrdns.store.lists import ListFiles

if TYPE_CHECKING:
    import zipfile

_FILE_NAME = "accepted.zip"
_COUNTS_NAME = "accepted.json"
_INDEX = "index.json"
_FORMAT = 1
# The fastest compression level; it still shrinks zone files to a third.
_LEVEL = 1
# Files up to this size are stored uncompressed: creating a compressor takes longer than writing
# them, and there may be very many.
_SMALL_BYTES = 1 << 12
# Archived in place of an unreadable file. The line is a syntax error in zone files and domain
# lists, so that an incomplete zone is never served with false negative answers.
_UNREADABLE = b"! this file could not be read\n"
NO_LISTS: Mapping[str, str] = {}


@dataclass(frozen=True, slots=True)
class AcceptedArchive:
    """The content of the archive.

    `files` maps each absolute path to the file's bytes and mtime (Unix seconds). `owner` is the
    user id that wrote the archive; it determines how far the content can be trusted.
    """

    owner: int
    files: Mapping[str, tuple[bytes, float]]


def _copy(archive: "zipfile.ZipFile", path: str, name: str) -> float:
    """Copy a file into the archive, and return its mtime (0 if it cannot be opened)."""
    import zipfile

    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except OSError:
        # Archive a placeholder instead of failing: a configuration can be accepted although one of
        # its zone files is unreadable.
        archive.writestr(name, _UNREADABLE)
        return 0.0
    try:
        status = os.fstat(descriptor)
        if status.st_size <= _SMALL_BYTES:
            archive.writestr(zipfile.ZipInfo(name), os.read(descriptor, _SMALL_BYTES))
        else:
            archive.write(path, name)
        return status.st_mtime
    finally:
        os.close(descriptor)


def _counts(document: Mapping[str, Any]) -> Counts:
    return Counts(*(int(document[each.name]) for each in fields(Counts)))


class AcceptedFile:
    """The archive accepted.zip of a state directory, and its summary accepted.json."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / _FILE_NAME
        self.counts_path = directory / _COUNTS_NAME
        self._lists = ListFiles(directory)

    def save(
        self,
        configuration: str,
        paths: Iterable[str],
        still: Callable[[], bool],
        counts: Counts,
        lists: Mapping[str, str] = NO_LISTS,
        broken: Collection[str] = (),
    ) -> None:
        """Replace the archive with copies of the files in `paths`. Blocks; raises OSError.

        - `still` is called after copying. If it returns False, the files have changed since they
          were accepted, and the old archive is kept.
        - `counts` is saved in a separate small file, which is quick to read at startup.
        - `lists` maps the path of a domain list to the name of its copy in `ListFiles`. Only that
          name is archived.
        - `broken` are the paths of broken zone files. Their previous copies are kept, because their
          zones are still served from those copies.
        """
        import zipfile

        older = self.load(configuration, broken) if broken else None
        temporary = self.path.with_suffix(".tmp")
        try:
            descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
            with os.fdopen(descriptor, "wb") as file:
                with zipfile.ZipFile(
                    file, "w", zipfile.ZIP_DEFLATED, compresslevel=_LEVEL, strict_timestamps=False
                ) as archive:
                    index, list_index = {}, {}
                    for number, path in enumerate(paths):
                        if path in lists and self._lists.has(lists[path]):
                            is_there = os.access(path, os.R_OK)
                            mtime = Path(path).stat().st_mtime if is_there else 0
                            list_index[path] = [lists[path], mtime]
                        elif older is not None and path in older.files:
                            data, mtime = older.files[path]
                            archive.writestr(str(number), data)
                            index[str(number)] = [path, mtime]
                        else:
                            index[str(number)] = [path, _copy(archive, path, str(number))]
                    header = {"format": _FORMAT, "configuration": configuration}
                    document = {**header, "files": index, "lists": list_index}
                    archive.writestr(_INDEX, json.dumps(document))
                file.flush()
                os.fsync(file.fileno())
            if still():
                with guard(self.path).writing():
                    temporary.replace(self.path)
                write_json(self.counts_path, {**header, **asdict(counts)})
        finally:
            with suppress(OSError):
                temporary.unlink(missing_ok=True)

    def verify(self) -> None:
        """Report the archive files if they are unreadable; a normal start does not read them."""
        restored(self.counts_path, _counts)
        guard(self.path).load(self._verify_archive)

    def _verify_archive(self) -> None:
        import zipfile

        with zipfile.ZipFile(self.path) as archive:
            if archive.testzip() is not None:
                raise ValueError("a file in the archive is damaged")
            json.loads(archive.read(_INDEX))

    def counts(self, configuration: str) -> Counts | None:
        """Return the zone and domain counts saved for this configuration file, or None."""

        def make(document: dict[str, Any]) -> Counts | None:
            return _counts(document) if document["configuration"] == configuration else None

        try:
            return read_json(self.counts_path, make)
        except (OSError, ValueError):
            return None

    def load(
        self, configuration: str, some: Collection[str] | None = None
    ) -> AcceptedArchive | None:
        """Return the archived files of a configuration, or None if there is no usable archive.

        If `some` is given, only the files with these paths are read.
        """
        return guard(self.path).load(lambda: self._read(configuration, some))

    def _read(self, configuration: str, some: Collection[str] | None) -> AcceptedArchive | None:
        import zipfile

        owner = self.path.stat().st_uid
        with zipfile.ZipFile(self.path) as archive:
            index = json.loads(archive.read(_INDEX))
            if index["format"] != _FORMAT or index["configuration"] != configuration:
                return None
            files = {
                str(path): (archive.read(name), float(mtime))
                for name, (path, mtime) in index["files"].items()
                if some is None or path in some
            }
        for path, (name, mtime) in index.get("lists", {}).items() if some is None else ():
            text = self._lists.read(name)
            if text is not None:
                files[path] = (text, float(mtime))
        return AcceptedArchive(owner, files)
