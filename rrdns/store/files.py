"""Replaces files atomically, and renames broken ones."""

import contextlib
import errno
import os
import time
from collections.abc import Callable
from pathlib import Path


def replace_file(
    path: Path,
    content: str | bytes | bytearray | Callable[[int], str],
    mode: int = 0o666,
    before_rename: Callable[[], None] = lambda: None,
) -> None:
    """Replace a file atomically: after a crash it has either the old or the new content.

    On return the new content is on the disk. Raises OSError; then the old content is still there,
    unless only the last sync of the directory failed.
    `mode` sets the permissions of the new file, subject to the umask. The content may
    be a function of the inode number of the new file. `before_rename` may raise OSError to keep the
    old file.
    """
    temporary = path.with_suffix(".tmp")
    try:
        # Remove any leftover temporary file, because it may have other permissions.
        temporary.unlink(missing_ok=True)
        descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
        with os.fdopen(descriptor, "wb") as file:
            if not isinstance(content, str | bytes | bytearray):
                content = content(os.fstat(file.fileno()).st_ino)
            file.write(content.encode() if isinstance(content, str) else content)
            file.flush()
            os.fsync(file.fileno())
        before_rename()
        temporary.replace(path)
    except OSError:
        with contextlib.suppress(OSError):
            temporary.unlink(missing_ok=True)
        raise
    sync_directory(path.parent)


def sync_directory(directory: Path) -> None:
    """Flush a directory's entries to disk, so that a rename is durable; raises OSError."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    except OSError as error:
        # Some file systems cannot sync directories and do not need it.
        if error.errno != errno.EINVAL:
            raise
    finally:
        os.close(descriptor)


def is_missing(path: Path) -> bool:
    """Return whether a file is known to be absent.

    `Path.exists` is also false if a directory is closed or the disk fails.
    """
    try:
        path.stat()
    except OSError as error:
        return error.errno in (errno.ENOENT, errno.ENOTDIR)
    return False


def set_aside(path: Path, unix_now: float) -> Path:
    """Rename a file to NAME.bad-TIME and return the new path; raises OSError."""
    stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(unix_now))
    new_path = path.with_name(f"{path.name}.bad-{stamp}")
    number = 1
    while new_path.exists():
        number += 1
        new_path = path.with_name(f"{path.name}.bad-{stamp}-{number}")
    path.rename(new_path)
    return new_path
