"""Describes the machine, the commit and the other servers' versions for the report."""

import os
import platform
import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

from bench.servers.world import Server

_VERSION_WORDS = {
    "nsd": ["-v"],
    "knot": ["--version"],
    "gdnsd": ["-h"],
    "bind": ["-v"],
    "powerdns": ["--version"],
}
_TIMEOUT_SECONDS = 10


def machine() -> str:
    """Return one line: processor, cores, kernel, Python."""
    kernel = platform.release().split("-")[0]
    return (
        f"{_processor()}, {os.cpu_count() or 1} cores, Linux {kernel}, "
        f"Python {platform.python_version()}"
    )


def is_busy(load_average: float) -> bool:
    """Return whether other work keeps more than half of the cores busy."""
    return load_average > (os.cpu_count() or 1) / 2


def memory_bytes() -> int:
    """Return the machine's physical memory in bytes."""
    return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")


def versions(servers: Iterable[Server]) -> dict[str, str]:
    """Return the versions of the installed servers that report one."""
    by_server = {}
    for server in servers:
        program = server.find()
        if program is None or server.name not in _VERSION_WORDS:
            continue
        done = subprocess.run(
            [program, *_VERSION_WORDS[server.name]],
            capture_output=True,
            text=True,
            timeout=_TIMEOUT_SECONDS,
            check=False,
        )
        version = version_in(done.stdout + done.stderr)
        if version is not None:
            by_server[server.name] = version
    return by_server


def version_in(words: str) -> str | None:
    """Return the first version number in a program's output, or None."""
    number = re.search(r"\b\d+\.\d+\.\d+\b", words)
    return None if number is None else number[0]


def revision() -> str | None:
    """Return the current commit, with a plus sign if there are uncommitted changes."""
    source = str(Path(__file__).parents[2])
    try:
        commit = _git(source, "rev-parse", "--short", "HEAD")
        changed = _git(source, "status", "--porcelain", "--untracked-files=no")
    except OSError, subprocess.CalledProcessError:
        return None
    return commit + ("+" if changed else "")


def _git(source: str, *words: str) -> str:
    done = subprocess.run(["git", "-C", source, *words], capture_output=True, text=True, check=True)
    return done.stdout.strip()


def _processor() -> str:
    try:
        with open("/proc/cpuinfo") as lines:  # noqa: PTH123
            for line in lines:
                if line.startswith("model name"):
                    return line.split(":", 1)[1].strip()
    except OSError:
        pass
    return platform.machine()
