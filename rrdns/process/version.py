"""The version of this build; between releases it names the commit, as PEP 440 local version.

setup.py writes it into the built package, where it becomes `rrdns.__version__`.
"""

import subprocess
from pathlib import Path

from rrdns import __version__

# `git archive` substitutes the commit hash here, which also covers downloaded source archives.
_ARCHIVED = "$Format:%h$"
_SHORT = 7


def version(root: Path, release: str = __version__, archived: str = _ARCHIVED) -> str:
    """Return `0.2.0` for a release, and `0.2.0+12.g1a2b3c4` for the twelfth commit after it.

    `root` is the source directory. A release is the commit that set `__version__`. If git or the
    history is missing, the result has the commit hash but no commit count.
    """
    if "+" in release:
        return release
    if (root / ".git").exists():
        counted = _counted(root)
        return release + (_named(_read_head(root / ".git")) if counted is None else counted)
    return release + _named(None if archived.startswith("$") else archived)


def _named(commit: str | None) -> str:
    return f"+g{commit[:_SHORT]}" if commit else ""


def _counted(root: Path) -> str | None:
    """Return the suffix "+COUNT.gHASH": "" for a release commit, None if git cannot tell."""
    try:
        shallow, commit = _git(root, "rev-parse", "--is-shallow-repository", "HEAD").split()
        line = ("-G", "^__version__ = ", "--", "rrdns/__init__.py")
        release = _git(root, "log", "-1", "--format=%H", *line)
        if shallow == "true" or not release:
            return None
        number = _git(root, "rev-list", "--count", f"{release}..HEAD")
    except (OSError, subprocess.SubprocessError):
        return None
    return "" if number == "0" else f"+{number}.g{commit[:_SHORT]}"


def _git(root: Path, *words: str) -> str:
    # safe.directory lets `sudo make install` work in a clone that another user owns.
    command = ["git", "-c", "safe.directory=*", "-C", str(root), *words]
    done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=10)  # noqa: S603
    return done.stdout.strip()


def _read_head(directory: Path) -> str | None:
    """Return the commit that is checked out, read from git's own files, or None."""
    try:
        head = (directory / "HEAD").read_text().strip()
        if not head.startswith("ref: "):
            return head
        reference = head.removeprefix("ref: ")
        if (directory / reference).exists():
            return (directory / reference).read_text().strip()
        packed = (directory / "packed-refs").read_text().splitlines()
    except OSError:
        return None
    return next((line.split()[0] for line in packed if line.endswith(f" {reference}")), None)
