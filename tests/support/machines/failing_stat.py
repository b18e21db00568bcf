"""Files whose status cannot be read. A closed directory would not stop a test that runs as root."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch


@contextmanager
def failing_stat(number: int, *paths: Path) -> Iterator[None]:
    """Make `stat` fail for these paths with an error number."""
    stat, names = os.stat, set(map(str, paths))

    def fail(path, **options):
        if str(path) in names:
            raise OSError(number, os.strerror(number), str(path))
        return stat(path, **options)

    with patch("os.stat", fail):
        yield
