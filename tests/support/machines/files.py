"""Changes files in ways that are hard to notice."""

import os
import time
from pathlib import Path

_DEADLINE_SECONDS = 60


def rewrite(path: Path, text: str) -> None:
    """Write a file in place, and keep its modification time, as `cp -p` can."""
    before, deadline = path.stat(), time.monotonic() + _DEADLINE_SECONDS
    path.write_text(text)
    while True:
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
        # The file system's clock is coarse.
        if path.stat().st_ctime_ns != before.st_ctime_ns:
            return
        assert time.monotonic() < deadline
