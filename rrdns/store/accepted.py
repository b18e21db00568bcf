"""The last accepted configuration with all files that it names: what a start falls back to."""

import json
import logging
import os
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rrdns.config.lists.shrinking import Counts
from rrdns.model.dataclasses import dataclass
from rrdns.store.jsonfiles import read_json, write_json
from rrdns.store.lists import ListFiles

if TYPE_CHECKING:
    import zipfile

_log = logging.getLogger("rrdns.store")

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


class AcceptedFile:
    """The archive in a state directory."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / _FILE_NAME
        self._counts_path = directory / _COUNTS_NAME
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
                temporary.replace(self.path)
                write_json(self._counts_path, {**about, **asdict(counts)})
        finally:
            with suppress(OSError):
                temporary.unlink(missing_ok=True)

    def counts(self, configuration: str) -> Counts | None:
        """Return how much a configuration had; None where that is not known."""

        def make(found: dict[str, Any]) -> Counts | None:
            is_its = found["configuration"] == configuration
            return Counts(*(int(found[each.name]) for each in fields(Counts))) if is_its else None

        try:
            return read_json(self._counts_path, make)
        except (OSError, ValueError):
            return None

    def load(self, configuration: str, some: Collection[str] | None = None) -> Accepted | None:
        """Return what was kept of a configuration; None where there is nothing that can be read.

        With `some`, only these files are read.
        """
        import zipfile

        try:
            found = self.path.stat()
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
            return Accepted(found.st_uid, files)
        except FileNotFoundError:
            return None
        except (OSError, ValueError, KeyError, TypeError, zipfile.BadZipFile) as error:
            _log.warning("event=restore_failed file=%s: %s", self.path, error)
            return None
