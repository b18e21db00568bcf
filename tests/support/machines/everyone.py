"""A view of the file system in which any user can read Python and this project.

Both may be below a directory that only root can enter. For one command, in a private mount
namespace, such a directory is replaced by a world-readable one that has only the needed paths.
"""

import os
import shlex
import stat
import sys
from pathlib import Path

from support.machines.gvisor import skip_in_gvisor
from support.machines.programs import require_program

ROOT = Path(__file__).parents[3]


def prefix(stash: Path) -> list[str]:
    """Return a command prefix that sets up the view; `stash` is an empty directory for mounts."""
    skip_in_gvisor("private mount namespaces")
    lines = ["set -e"]
    replaced: dict[Path, Path] = {}
    # A link, such as pyenv's, may be in a closed directory although its target is not.
    paths = [Path(each) for each in (sys.base_prefix, sys.prefix, ROOT)]
    for needed in dict.fromkeys([*(each.resolve() for each in paths), *paths]):
        blocked = _blocked(needed)
        if blocked is None:
            continue
        if blocked not in replaced:
            place = stash / str(len(replaced))
            replaced[blocked] = place
            lines += [
                f"mkdir -p {_q(place)}",
                f"mount --bind {_q(blocked)} {_q(place)}",
                f"mount -t tmpfs -o mode=755 none {_q(blocked)}",
            ]
        source = replaced[blocked] / needed.relative_to(blocked)
        entries = sorted(needed.iterdir()) if not _open(needed) else [needed]
        for entry in entries:
            found = source if entry == needed else source / entry.name
            made = f"mkdir -p {_q(entry)}" if entry.is_dir() else f"touch {_q(entry)}"
            lines += [f"mkdir -p {_q(entry.parent)}", made, f"mount --bind {_q(found)} {_q(entry)}"]
    script = "\n".join([*lines, 'exec "$@"'])
    return [require_program("unshare"), "--mount", "--propagation", "private",
            "sh", "-c", script, "sh"]  # fmt: skip


def _blocked(path: Path) -> Path | None:
    """Return the first ancestor of a path, or the path itself, that not all users can enter."""
    return next((one for one in reversed([path, *path.parents]) if not _open(one)), None)


def _open(path: Path) -> bool:
    wanted = stat.S_IROTH | stat.S_IXOTH
    return os.stat(path).st_mode & wanted == wanted  # noqa: PTH116


def _q(path: Path) -> str:
    return shlex.quote(str(path))
