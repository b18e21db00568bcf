"""What `pyproject.toml` has no words for: the compiled extensions, and the version with its commit.

The extensions are optional: where no compiler or no Python headers are, pure Python serves. The
environment variable RRDNS_NATIVE says otherwise: `require` makes a failure of the build an error,
`skip` builds nothing.
"""

import os
import re
import shutil
import sys
import sysconfig
from collections.abc import Mapping
from pathlib import Path
from typing import ClassVar

from setuptools import Extension, setup
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

ROOT = Path(__file__).resolve().parent
# A build from outside does not have the source on its path.
sys.path.insert(0, str(ROOT))

from rrdns.process.version import version  # noqa: E402

# Portable code: a wheel runs on any machine of its architecture.
_FLAGS = ["-O3", "-Wno-unused-function"]
_SOURCES = {
    "rrdns.model._domain_loops": "rrdns/model/_domain_loops.pyx",
    "rrdns.features.whole_zones._fast_reader": "rrdns/features/whole_zones/_fast_reader.pyx",
    "rrdns.config.files._reading": "rrdns/config/files/_reading.pyx",
    "rrdns.executor._native": "rrdns/executor/_native.pyx",
    "rrdns.server._loop": "rrdns/server/_loop.pyx",
    "rrdns.server._tcp": "rrdns/server/_tcp.pyx",
}


class CythonExtension(Extension):
    """An extension with its settings for Cython, which translates it when it is compiled."""

    # Numbers are C's; lists and what else belongs to Python is checked as it is there.
    cython_directives: ClassVar = {"language_level": 3, "cdivision": True}
    cython_c_in_temp = True


def can_compile(environment: Mapping[str, str]) -> bool:
    """Whether there is a C compiler, and the headers of this Python."""
    compiler = environment.get("CC") or sysconfig.get_config_var("CC") or "cc"
    header = Path(sysconfig.get_path("include"), "Python.h")
    return shutil.which(compiler.split()[0]) is not None and header.exists()


def extensions(environment: Mapping[str, str]) -> list[Extension]:
    """Return what is to be built; ValueError if RRDNS_NATIVE is a word that we do not know."""
    wanted = environment.get("RRDNS_NATIVE") or "auto"
    if wanted not in ("auto", "require", "skip"):
        raise ValueError(f"RRDNS_NATIVE is {wanted!r}, and neither auto, require nor skip")
    if wanted == "skip":
        return []
    if wanted == "auto" and not can_compile(environment):
        # Translating them to C would take half a minute, for nothing.
        print("no C compiler, or no Python.h: pure Python will answer")
        return []
    # What RRDNS_NATIVE_FLAGS names comes last, so that it wins: `make fuzz-native` uses it.
    more = environment.get("RRDNS_NATIVE_FLAGS", "").split()
    return [
        CythonExtension(
            name,
            [source],
            extra_compile_args=[*_FLAGS, *more],
            extra_link_args=more,
            optional=wanted == "auto",
        )
        for name, source in _SOURCES.items()
    ]


def stamp(directory: str) -> None:
    """Write the version of this build into a copy of the package."""
    path = Path(directory, "rrdns", "__init__.py")
    text = re.sub(r'(?m)^__version__ = ".*"$', f'__version__ = "{version(ROOT)}"', path.read_text())
    # A copy may be a hard link to the source.
    path.unlink()
    path.write_text(text)


class StampedBuild(build_py):
    """Copies the modules for a wheel; an editable install has no copy."""

    def run(self) -> None:
        """Copy, and write the version."""
        super().run()
        if not self.editable_mode:
            stamp(self.build_lib)


class StampedSource(sdist):
    """Makes an sdist, which knows its commit without git."""

    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        """Copy, and write the version."""
        super().make_release_tree(base_dir, files)
        stamp(base_dir)


if __name__ == "__main__":
    setup(
        version=version(ROOT),
        ext_modules=extensions(os.environ),
        cmdclass={"build_py": StampedBuild, "sdist": StampedSource},
    )
