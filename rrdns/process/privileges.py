"""Changes from root to an ordinary user, permanently.

This is not needed under systemd, which starts the server as its own user with one capability.
"""

import ctypes
import errno
import logging
import os
import pwd
import stat
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import rrdns
from rrdns.model.errors import StartError

_log = logging.getLogger("rrdns.server")

# Option numbers of the Linux system call prctl(2).
_PR_CAPBSET_READ = 23
_PR_CAPBSET_DROP = 24
_PR_SET_NO_NEW_PRIVS = 38
_MAX_CAPABILITIES = 64
_WRITABLE_BY_OTHERS = stat.S_IWGRP | stat.S_IWOTH

_libc = ctypes.CDLL(None, use_errno=True)


def become(name: str, *, directories: Iterable[str], readable: Iterable[str]) -> None:
    """Become the user `name` with its groups and without capabilities, permanently.

    Call this before other threads rely on being root. Raises StartError with a message that
    includes the remedy.

    - `directories` are the directories that the server writes to. Missing ones are created and
      given to the user. Existing ones are left unchanged.
    - `readable` are the files that a reload will need. A warning is logged for each file that the
      user cannot read.
    """
    user = _find(name)
    if os.getuid() != 0:
        if os.getuid() == user.pw_uid:
            return
        raise StartError(
            f"cannot switch to the user {name} (server.user): the server was not started as root;"
            f" start it as root or as {name}, or set server.user to null"
        )
    try:
        for directory in directories:
            _give(Path(directory), user)
        drop_capabilities()
        os.initgroups(name, user.pw_gid)
        os.setresgid(user.pw_gid, user.pw_gid, user.pw_gid)
        # Once no uid is 0, the kernel clears the other capability sets (capabilities(7)).
        os.setresuid(user.pw_uid, user.pw_uid, user.pw_uid)
    except OSError as error:
        raise StartError(
            f"cannot switch to the user {name} (server.user): {error.strerror}"
        ) from error
    os.environ["HOME"] = user.pw_dir
    for installed in (os.__file__, rrdns.__file__):
        # Some modules are imported lazily, so the installation must stay readable.
        if not os.access(installed, os.R_OK):
            raise StartError(
                f"the user {name} cannot read {Path(installed).parent}: install Python and rrdns"
                " where everybody can read them"
            )
    _log.info("event=user user=%s uid=%d gid=%d", name, user.pw_uid, user.pw_gid)
    for file in readable:
        if not os.access(file, os.R_OK):
            _log.warning("event=unreadable %s cannot read %s: a reload will be refused", name, file)


def create_as_root(directory: Path, mode: int) -> None:
    """Create a missing directory for a server that stays root; other users create nothing."""
    # The component that needs the directory reports that it is missing.
    with suppress(OSError):
        if os.getuid() == 0 and _is_safe(directory.parent):
            directory.mkdir(mode=mode, parents=True)


def drop_capabilities() -> None:
    """Drop the capability bounding set and set no_new_privs; raises OSError without root.

    This affects only the calling thread and the threads and programs that it starts later, so call
    it before starting any thread.
    """
    for capability in range(_MAX_CAPABILITIES):
        if _libc.prctl(_PR_CAPBSET_READ, capability, 0, 0, 0) == 1:
            _prctl(_PR_CAPBSET_DROP, capability)
    _prctl(_PR_SET_NO_NEW_PRIVS, 1)


def _find(name: str) -> pwd.struct_passwd:
    try:
        user = pwd.getpwnam(name)
    except KeyError:
        raise StartError(
            f"there is no user {name} (server.user): create it with"
            f" useradd --system --no-create-home {name}"
        ) from None
    if user.pw_uid == 0:
        raise StartError("server.user is root: set it to an ordinary user or to null")
    return user


def _give(directory: Path, user: pwd.struct_passwd) -> None:
    """Create a missing directory, owned by `user`.

    The parent must be writable by root only. Otherwise another user could swap the new directory
    for a symlink, and root would change the owner of the link's target.
    """
    if directory.exists():
        return
    above = directory.parent
    if _is_safe(above):
        above.mkdir(mode=0o755, parents=True, exist_ok=True)
        parent = os.open(above, os.O_RDONLY | os.O_DIRECTORY)
        try:
            if not os.fstat(parent).st_mode & _WRITABLE_BY_OTHERS and _is_safe(above):
                os.mkdir(directory.name, 0o755, dir_fd=parent)
                place = (user.pw_uid, user.pw_gid)
                os.chown(directory.name, *place, dir_fd=parent, follow_symlinks=False)
                return
        finally:
            os.close(parent)
    _log.warning(
        "event=not_made %s: this directory was not created, because users other than root can write"
        " to %s; create it yourself, owned by the user %s",
        *(directory, above, user.pw_name),
    )


def _is_safe(path: Path) -> bool:
    """Return whether only root can replace any of the existing components of this path."""
    for place in {path, path.resolve()}:
        for part in (place, *place.parents):
            try:
                status = part.lstat()
            except FileNotFoundError:
                continue
            # With the sticky bit, as on /tmp, other users cannot replace root's entries.
            is_open = status.st_mode & _WRITABLE_BY_OTHERS and not status.st_mode & stat.S_ISVTX
            if status.st_uid != 0 or (is_open and not stat.S_ISLNK(status.st_mode)):
                return False
    return True


def _prctl(option: int, argument: int) -> None:
    if _libc.prctl(option, argument, 0, 0, 0) != 0:
        code = ctypes.get_errno() or errno.EPERM
        raise OSError(code, os.strerror(code))
