"""Finds private keys that lie where they are not used: a first key beside one would be bogus."""

import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from rrdns.features.dnssec.key_import import is_secret, read_file_name
from rrdns.model.names import Name

_MAX_OCTETS = 65536
# Where a copy of another server's directory may have its keys: Knot has them in keys/keys.
_FOLDERS = ("*", "*/*", "*/*/*")
_USUAL_NAME = re.compile(r"K.+\+[0-9]{3}\+[0-9]{5}\.private")
# What is being written, or was when a server died: nobody has signed with it.
_UNFINISHED = re.compile(r"K.+\+[0-9]{3}\+[0-9]{5}\.tmp")


class StrayKeys:
    """The private keys of a directory and of the folders in it that are not used."""

    def __init__(self, directory: Path) -> None:
        self._path = directory
        self._found: Sequence[tuple[Path, str | None]] | None = None

    def why_not(self, owner: Name, name: str) -> str | None:
        """Return which file may well be the key of a zone without one, and what to do with it.

        The directory is read once.
        """
        if self._found is None:
            self._found = self._find()
        for file, usual in self._found:
            told = None if usual is None else read_file_name(usual)
            if told is None:
                what = f"{file}: its name does not tell whose key this is"
                return f"{what}: run rrdns dnssec import {name} FILE, and remove it here"
            if told.owner == owner:
                what = f"{file}: this key of {name} is not where it is used"
                return f"{what}: move it to {self._path / str(usual)}"
        return None

    def _find(self) -> Sequence[tuple[Path, str | None]]:
        """Return the files, each with the name that it would have; first those without one."""
        found, here = list[tuple[Path, str | None]](), self._path.resolve()
        for file in sorted(file for depth in _FOLDERS for file in self._path.glob(depth)):
            # Some tools link to their last key, and editors keep old versions of a file.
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
    """Return the octets of a key file; a file that is longer than any key is none."""
    with path.open("rb") as file:
        return file.read(_MAX_OCTETS)
