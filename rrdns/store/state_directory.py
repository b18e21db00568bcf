"""Checks the state directory at the start."""

import fcntl
import logging
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from rrdns.model.settings import DEFAULT_STATE_DIRECTORY

_log = logging.getLogger("rrdns.store")

_held: set[int] = set()


def open_directory(directory: str | None) -> Path | None:
    """Return the directory for the state files, None if there is none.

    An unusable directory is logged, and the server starts all the same: existing files can still be
    read, and every later write is tried. Without the default directory nothing is kept.
    """
    if directory is None:
        return None
    path = Path(directory)
    probe = path / f".write-{os.getpid()}"
    try:
        # The file needs some content: a full disk may still have room for an empty file.
        probe.write_bytes(b"probe\n")
    except OSError as error:
        advice = "create it for this user, or set it to null to keep nothing"
        said = f"cannot write to server.state_directory {path}: {error.strerror}; {advice}"
        if (
            isinstance(error, FileNotFoundError | PermissionError)
            and directory == DEFAULT_STATE_DIRECTORY
            and not _may_hold_state(path)
        ):
            _log.warning("event=nothing_kept: nothing will be kept for a restart: %s", said)
            return None
        _log.error("event=state_directory_trouble: nothing is kept for a restart: %s", said)
        return path
    finally:
        _remove(probe)
    return path


def _may_hold_state(directory: Path) -> bool:
    """Return whether a directory has files, or cannot be listed, as after a restore by root."""
    try:
        return any(directory.iterdir())
    except OSError as error:
        return not isinstance(error, FileNotFoundError)


@contextmanager
def held(directory: Path) -> Iterator[None]:
    """Let other servers know that this one keeps its files there; log an error if one does so."""
    try:
        # No file is open for writing: the disk could not be made read-only.
        descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    except OSError:
        # That it cannot be used is told already.
        yield
        return
    _held.add(descriptor)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        # Some file systems know no such locks.
        if isinstance(error, BlockingIOError):
            _log.error(
                "event=state_directory_trouble: another server uses %s, too, and each replaces what"
                " the other keeps: give each a server.state_directory of its own",
                directory,
            )
    try:
        yield
    finally:
        _held.discard(descriptor)
        os.close(descriptor)


def _let_go() -> None:
    """Keep no lock in a child, which may end after the next start of the server."""
    while _held:
        os.close(_held.pop())


os.register_at_fork(after_in_child=_let_go)


def _remove(probe: Path) -> None:
    try:
        probe.unlink(missing_ok=True)
    except OSError as error:
        _log.debug("event=unlink_failed file=%s: %s", probe, error.strerror)
