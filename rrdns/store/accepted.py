"""The last accepted configuration with all files that it names: what a start falls back to."""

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
# Zone files shrink to a third even so.
_LEVEL = 1
# A compressor takes longer to be made than to write down such a file, and there may be very many.
_SMALL_OCTETS = 1 << 12
# In the place of a file: an error in every zone file and list, so the rest of a zone is not denied.
_UNREADABLE = b"! this file could not be read\n"
NO_LISTS: Mapping[str, str] = {}


@dataclass(frozen=True, slots=True)
class Accepted:
    """What was kept: `files` by absolute path, each with its octets and mtime (unix seconds).

    `owner` is the user id that wrote it, which says how far it can be trusted.
    """

    owner: int
    files: Mapping[str, tuple[bytes, float]]


def _copy(kept: "zipfile.ZipFile", path: str, name: str) -> float:
    """Copy a file into the archive, and return its time of change."""
    import zipfile

    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except OSError:
        # The file of one zone may be broken because it cannot be read.
        kept.writestr(name, _UNREADABLE)
        return 0.0
    try:
        found = os.fstat(descriptor)
        if found.st_size <= _SMALL_OCTETS:
            kept.writestr(zipfile.ZipInfo(name), os.read(descriptor, _SMALL_OCTETS))
        else:
            kept.write(path, name)
        return found.st_mtime
    finally:
        os.close(descriptor)


def _counts(document: Mapping[str, Any]) -> Counts:
    return Counts(*(int(document[each.name]) for each in fields(Counts)))


class AcceptedFile:
    """The archive in a state directory."""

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
        """Keep a configuration's files in place of what was kept; blocks for a while.

        `still` tells, once all are copied, whether they are the ones that were accepted. `counts`
        stand in a file of their own, which a start reads in no time. Of the `lists` of domains, by
        their files, only the names are kept: see `ListFiles`. Of `broken` files the older copies
        stay, since their zones stay as they were. Raises OSError.
        """
        import zipfile

        older = self.load(configuration, broken) if broken else None
        temporary = self.path.with_suffix(".tmp")
        try:
            descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
            with os.fdopen(descriptor, "wb") as file:
                with zipfile.ZipFile(
                    file, "w", zipfile.ZIP_DEFLATED, compresslevel=_LEVEL, strict_timestamps=False
                ) as kept:
                    index, elsewhere = {}, {}
                    for number, path in enumerate(paths):
                        if path in lists and self._lists.has(lists[path]):
                            is_there = os.access(path, os.R_OK)
                            mtime = Path(path).stat().st_mtime if is_there else 0
                            elsewhere[path] = [lists[path], mtime]
                        elif older is not None and path in older.files:
                            data, mtime = older.files[path]
                            kept.writestr(str(number), data)
                            index[str(number)] = [path, mtime]
                        else:
                            index[str(number)] = [path, _copy(kept, path, str(number))]
                    about = {"format": _FORMAT, "configuration": configuration}
                    found = {**about, "files": index, "lists": elsewhere}
                    kept.writestr(_INDEX, json.dumps(found))
                file.flush()
                os.fsync(file.fileno())
            if still():
                with guard(self.path).writing():
                    temporary.replace(self.path)
                write_json(self.counts_path, {**about, **asdict(counts)})
        finally:
            with suppress(OSError):
                temporary.unlink(missing_ok=True)

    def verify(self) -> None:
        """Report the files if they are unreadable; most starts have no other need to read them."""
        restored(self.counts_path, _counts)
        guard(self.path).load(self._verify_archive)

    def _verify_archive(self) -> None:
        import zipfile

        with zipfile.ZipFile(self.path) as archive:
            if archive.testzip() is not None:
                raise ValueError("a file in the archive is damaged")
            json.loads(archive.read(_INDEX))

    def counts(self, configuration: str) -> Counts | None:
        """Return how much a configuration had; None where that is not known."""

        def make(found: dict[str, Any]) -> Counts | None:
            return _counts(found) if found["configuration"] == configuration else None

        try:
            return read_json(self.counts_path, make)
        except (OSError, ValueError):
            return None

    def load(self, configuration: str, some: Collection[str] | None = None) -> Accepted | None:
        """Return what was kept of a configuration; None where there is nothing that can be read.

        With `some`, only these files are read.
        """
        return guard(self.path).load(lambda: self._read(configuration, some))

    def _read(self, configuration: str, some: Collection[str] | None) -> Accepted | None:
        import zipfile

        owner = self.path.stat().st_uid
        with zipfile.ZipFile(self.path) as kept:
            index = json.loads(kept.read(_INDEX))
            if index["format"] != _FORMAT or index["configuration"] != configuration:
                return None
            files = {
                str(path): (kept.read(name), float(mtime))
                for name, (path, mtime) in index["files"].items()
                if some is None or path in some
            }
        for path, (name, mtime) in index.get("lists", {}).items() if some is None else ():
            text = self._lists.read(name)
            if text is not None:
                files[path] = (text, float(mtime))
        return Accepted(owner, files)
