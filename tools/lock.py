"""Write requirements/: the version of each library, and the hashes of its files, for pip.

    python -m tools.lock [--upgrade]

`everything.txt` is resolved first. Each other file is a subset of it, so that any of them can be
installed together. A version that still fits stays as it is; `--upgrade` takes the newest of each.
"""

import re
import subprocess
import sys
import sysconfig
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[1]
PROJECT = ROOT / "pyproject.toml"
LOCKS = ROOT / "requirements"
EVERYTHING = "everything.txt"
PYTHON = (ROOT / ".python-version").read_text().strip()
MACHINES = ("x86_64", "aarch64")


def plan(document: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return for each file of requirements/ the uv arguments that select its dependencies."""
    # The Debian package and the image install every run-*.txt, so the `dev` extra must not get one.
    extras = [name for name in document["project"]["optional-dependencies"] if name != "dev"]
    return {
        EVERYTHING: ["pyproject.toml", "--all-extras"],
        "run.txt": ["pyproject.toml"],
        **{f"run-{extra}.txt": ["pyproject.toml", f"--extra={extra}"] for extra in extras},
        **{f"{group}.txt": [f"--group={group}"] for group in ("build", "lock")},
    }


def uv(*words: str) -> list[str]:
    """Return the uv command line that resolves the dependencies selected by these arguments."""
    return [f"{sysconfig.get_path('scripts')}/uv", "pip", "compile", "--quiet", *words]


def write(name: str, *words: str) -> None:
    """Write one requirements file; raises CalledProcessError if the versions conflict."""
    others = [] if name == EVERYTHING else [f"--constraints=requirements/{EVERYTHING}"]
    command = uv(
        *(*words, *others),
        *("--universal", f"--python-version={PYTHON}", "--generate-hashes"),
        *("--custom-compile-command=make lock", f"--output-file=requirements/{name}"),
    )
    subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    drop_unused_hashes(LOCKS / name)


def drop_unused_hashes(path: Path) -> None:
    """Delete the hashes of wheels for older Pythons, which uv omits only from a pylock.toml."""
    options = ("--no-deps", "--universal", f"--python-version={PYTHON}", "--format=pylock.toml")
    usable = subprocess.check_output(uv(str(path), *options), text=True)
    option = re.compile(r" \\\n +--hash=sha256:(\w+)")
    path.write_text(option.sub(lambda one: one[0] if one[1] in usable else "", path.read_text()))


def without_wheels() -> list[str]:
    """Return the architectures for which a locked package has no wheel."""
    started = {
        machine: subprocess.Popen(
            uv(
                *(f"requirements/{EVERYTHING}", "--no-deps", "--only-binary=:all:"),
                f"--python-version={PYTHON}",
                f"--python-platform={machine}-manylinux_2_28",
            ),
            cwd=ROOT,
            stdout=subprocess.DEVNULL,
        )
        for machine in MACHINES
    }
    return [machine for machine, process in started.items() if process.wait() != 0]


def main() -> None:
    """Write all files in requirements/, and delete those of extras that no longer exist."""
    LOCKS.mkdir(exist_ok=True)
    files = plan(tomllib.loads(PROJECT.read_text()))
    for name, words in files.items():
        write(name, *words, *sys.argv[1:])
    for path in LOCKS.iterdir():
        if path.name not in files:
            path.unlink()
    if missing := without_wheels():
        sys.exit(f"no wheels for Python {PYTHON} on {', '.join(missing)}: see above")


if __name__ == "__main__":
    main()
