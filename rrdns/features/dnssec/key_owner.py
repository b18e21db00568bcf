"""The chown commands that make DNSSEC keys readable for the server.

Since systemd 257, the state directory may belong to nobody, and an ID-mapped mount shows it to the
service as its own. A user's name is then the wrong owner, so the commands copy a directory's owner.
"""

import os
import pwd
import shlex
from contextlib import suppress
from pathlib import Path


def advice(owner: Path | str, keys: Path) -> str:
    """Return the advice to give a key file or directory to a user, or to a directory's owner."""
    argument = f"--reference={owner}" if isinstance(owner, Path) else owner
    # If root copied a directory, its files belong to root too. With -R, chown follows no symlink.
    return f"run {shlex.join(['chown', '-R', argument, str(keys.resolve())])}"


def advice_in_server(keys: Path) -> str:
    """Return the advice to give a key file or directory to this process's user."""
    if not keys.exists():
        # No owner would help, and the keys may be those of the unit, which needs their owner.
        return (
            "the server's user cannot enter a directory above it; if that is /var/lib/private,"
            " start rrdns with systemctl"
        )
    with suppress(OSError):
        # A rollover also rewrites the .key file, so repair the whole directory. But a directory of
        # another user may hold BIND's keys, and `chown -R` would miss the target of a link.
        if keys.is_file() and not keys.is_symlink() and keys.parent.stat().st_uid == os.geteuid():
            return advice(keys.parent.resolve(), keys.parent)
    for parent in keys.resolve().parents:
        with suppress(OSError):
            if parent.stat().st_uid == os.geteuid():
                return advice(parent, keys)
    try:
        return advice(pwd.getpwuid(os.geteuid()).pw_name, keys)
    except KeyError:
        return advice(str(os.geteuid()), keys)
