"""Keeps the tests' temporary directories short enough for the Unix sockets in them."""

import getpass
import os
import tempfile
from pathlib import Path

import pytest

_SOCKET_PATH_BYTES = 107
# The most that a test may append to `tmp_path` for a socket, as in /10.77.0.53/control.sock.
SOCKET_NAME_BYTES = 24
# pytest keeps 30 characters of a test's name, and adds a number.
_TEST_DIRECTORY = f"popen-gw99/{'x' * 30}99"
_SHORT_DIRECTORIES = ("/tmp", "/var/tmp", "/dev/shm")


def shorten_paths(config: pytest.Config) -> None:
    """Replace TMPDIR for this run if it is too long; the user may have chosen it for a reason."""
    # Workers get both their base directory and TMPDIR from the main process.
    if hasattr(config, "workerinput") or _has_room_for_sockets():
        return
    # Every user can enter these directories, as the tests that change the user require.
    short = next(filter(_can_hold_programs, _SHORT_DIRECTORIES), None)
    if short:
        os.environ["TMPDIR"] = tempfile.tempdir = short
    if not _has_room_for_sockets() and not config.option.basetemp:
        # pytest's own base directory contains the user's name, which can be long too.
        base = tempfile.TemporaryDirectory(prefix="rrdns-", ignore_cleanup_errors=True)
        config.add_cleanup(base.cleanup)
        config.option.basetemp = base.name


def _has_room_for_sockets() -> bool:
    base = Path(tempfile.gettempdir()).resolve() / f"pytest-of-{_user_name()}/pytest-999"
    return len(bytes(base / _TEST_DIRECTORY)) + SOCKET_NAME_BYTES <= _SOCKET_PATH_BYTES


def _user_name() -> str:
    try:
        return getpass.getuser()
    except KeyError, OSError:
        # A container may run with a user ID that has no name.
        return "unknown"


def _can_hold_programs(directory: str) -> bool:
    return os.access(directory, os.W_OK) and not os.statvfs(directory).f_flag & os.ST_NOEXEC
