"""Finds misnamed or misplaced private keys in the key directory.

Such a file may be a zone's real key, and generating a new one would then make the zone bogus.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from rrdns.features.dnssec.key_import import is_secret, read_file_name
from rrdns.model.names import Name

_MAX_BYTES = 65536
# Search subdirectories too: a copy of Knot's directory has its keys in keys/keys.
_FOLDERS = ("*", "*/*", "*/*/*")
_USUAL_NAME = re.compile(r"K.+\+[0-9]{3}\+[0-9]{5}\.private")
# A temporary file of a running or interrupted write. Its key has never signed anything.
_UNFINISHED = re.compile(r"K.+\+[0-9]{3}\+[0-9]{5}\.tmp")


class StrayKeys:
    """The private keys in or below the key directory that rrdns does not load."""

    def __init__(self, directory: Path) -> None:
        self._path = directory
        self._found: Sequence[tuple[Path, str | None]] | None = None

    def why_not(self, owner: Name, name: str) -> str | None:
        """Return a message with a remedy if a stray file may be this zone's key, else None.

        The directory is read once.
        """
        if self._found is None:
            self._found = self._find()
        for file, usual in self._found:
            key_name = None if usual is None else read_file_name(usual)
            if key_name is None:
                what = f"{file}: the file name does not say which zone this key belongs to"
                return f"{what}: run rrdns dnssec import {name} FILE, then delete this file"
            if key_name.owner == owner:
                what = f"{file}: this key of {name} is in the wrong place"
                return f"{what}: move it to {self._path / str(usual)}"
        return None

    def _find(self) -> Sequence[tuple[Path, str | None]]:
        """Return each stray key file with its BIND-style name, if any; nameless ones first."""
        found, here = list[tuple[Path, str | None]](), self._path.resolve()
        for file in sorted(file for depth in _FOLDERS for file in self._path.glob(depth)):
            # Resolve symlinks to keys, and recognize editors' backup copies by a partial match.
            real = file.resolve()
            usual = _USUAL_NAME.search(real.name)
            with suppress(OSError):
                is_used = usual is not None and real == here / usual[0]
                if is_used or _UNFINISHED.fullmatch(real.name) or not real.is_file():
                    continue
                if is_secret(start_of(real)):
                    found.append((file, None if usual is None else usual[0]))
        return sorted(found, key=lambda each: each[1] is not None)


def start_of(path: Path) -> bytes:
    """Return the first 64 KiB of a file, which is more than any key file has."""
    with path.open("rb") as file:
        return file.read(_MAX_BYTES)
