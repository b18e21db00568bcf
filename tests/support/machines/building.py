"""Builds and installs rrdns as an operator would, with pip and make."""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from importlib.metadata import files
from pathlib import Path
from typing import NamedTuple

from support.machines.programs import missing

ROOT = Path(__file__).parents[3]
_LANGUAGE = re.compile(r"pygments/lexers/(?!__init__|_mapping)")
# A sitecustomize.py, run at each Python start, that makes new virtual environments use our pip.
_LENDING = """\
import pathlib, shlex, venv

def lend(builder, context):
    program = pathlib.Path(context.bin_path, "pip")
    program.write_text(f'#!/bin/sh\\nexec {shlex.quote(context.env_exe)} -m pip "$@"\\n')
    program.chmod(0o755)

venv.EnvBuilder._setup_pip = lend
"""


def run(*command: str, **words: str) -> str:
    """Run a command, assert that it succeeds, and return its output."""
    ours = {"RRDNS_NATIVE": "", "RRDNS_NATIVE_FLAGS": "", "PYTHONPATH": "", "PIP_NO_INDEX": "1"}
    done = subprocess.run(
        command,
        env={**os.environ, **ours, **words},
        capture_output=True,
        text=True,
        check=False,
        timeout=500,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def service_python() -> str:
    """Return the path of the tests' Python; skip the test if a service could not use it."""
    python = Path(sys.executable).resolve()
    command = [python, "-I", ROOT / "deploy/service_python.py", sysconfig.get_python_version()]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    if done.returncode != 0:
        missing(f"a service cannot use {python}: {done.stdout.strip()}")
    return str(python)


class Installed(NamedTuple):
    """A virtual environment with one wheel installed."""

    bin: Path

    def rrdns(self, *words: str) -> str:
        return run(str(self.bin / "rrdns"), *words)

    def distribution(self) -> str:
        script = "from importlib.metadata import version; print(version('rrdns'))"
        return run(str(self.bin / "python"), "-I", "-c", script)


def install(wheel: Path, directory: Path) -> Installed:
    """Install a wheel into a new virtual environment that borrows the tests' dependencies."""
    run(sys.executable, "-m", "venv", "--without-pip", str(directory))
    pip = [sys.executable, "-m", "pip", "--python", str(directory)]
    # Skip dependency resolution, which tests/tools/test_lock.py covers, and bytecode compilation.
    run(*pip, "install", "--no-deps", "--no-compile", str(wheel))
    lend(directory)
    return Installed(directory / "bin")


def lending_pip(directory: Path) -> str:
    """Return a PYTHONPATH that makes new virtual environments reuse the tests' pip.

    Otherwise each would unpack and compile its own pip, which is the slowest step.
    """
    lent = directory / "lent"
    lent.mkdir()
    (lent / "sitecustomize.py").write_text(_LENDING)
    (lent / "pip").symlink_to(Path(sysconfig.get_path("purelib"), "pip"))
    return str(lent)


def lend(environment: Path) -> None:
    """Make the tests' installed libraries importable in another virtual environment."""
    # A .pth file puts the tests' site-packages last on sys.path, so that their rrdns does not
    # shadow the one under test.
    (packages,) = environment.glob("lib/python*/site-packages")
    (packages / "lent.pth").write_text(sysconfig.get_path("purelib") + "\n")


def with_libraries(wheel: Path, directory: Path) -> Path:
    """Return a copy of a wheel that bundles the libraries in requirements/run.txt."""
    directory.mkdir(exist_ok=True)
    copy = Path(shutil.copy(wheel, directory))
    names = re.findall(r"(?m)^([\w.-]+)==", (ROOT / "requirements/run.txt").read_text())
    with zipfile.ZipFile(copy, "a") as archive:
        for file in (file for name in names for file in files(name) or ()):
            # Omit the libraries' metadata (a wheel describes one project), their scripts, and the
            # hundreds of unused Pygments lexers, which are a third of all the source.
            unneeded = file.parts[0].endswith((".dist-info", "..")) or _LANGUAGE.match(str(file))
            if file.suffix != ".pyc" and not unneeded:
                archive.write(file.locate(), str(file))
    return copy
