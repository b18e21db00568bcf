"""The contents of the files that a configuration names."""

from typing import NamedTuple


class SourceFile(NamedTuple):
    """A file's content, its mtime (Unix seconds), and its name for messages.

    `failure` is the system's error message if the file could not be read; `data` is then empty.
    `was_utf_16` means that `data` was converted from UTF-16 to UTF-8.
    """

    shown: str
    data: bytes = b""
    mtime: float = 0.0
    failure: str | None = None
    was_utf_16: bool = False
