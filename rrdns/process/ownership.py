"""Explains why a user cannot write to a directory that root has created."""

import os
import pwd
import shlex
import stat
from pathlib import Path


def owned_by_root(directory: Path, user: str | None = None) -> str | None:
    """Return the cause and the remedy if only root can write to a directory, or else None.

    `user` is the account that needs the directory, by default that of this process.
    """
    try:
        status = directory.stat()
        account = pwd.getpwuid(os.geteuid()) if user is None else pwd.getpwnam(user)
    except OSError, KeyError:
        return None
    if status.st_uid != 0 or status.st_mode & (stat.S_IWGRP | stat.S_IWOTH) or account.pw_uid == 0:
        return None
    # The directory may be a shared one, such as /run, whose owner must not be changed.
    return (
        f"{directory} belongs to root, as it does after a run without server.user; if only rrdns"
        f" uses it, run: chown -R {account.pw_name} {shlex.quote(str(directory))}"
    )
