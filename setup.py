"""Builds the C extensions, and adds the commit to the version; `pyproject.toml` can do neither.

The extensions are optional: without a compiler or the Python headers, rrdns runs in pure Python.
The environment variable RRDNS_NATIVE changes that: `require` makes a failed build an error, and
`skip` builds no extensions.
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
from setuptools.command.build_ext import build_ext
from setuptools.command.build_py import build_py
from setuptools.command.sdist import sdist

ROOT = Path(__file__).resolve().parent
# An isolated build (pip, build) does not have the source tree on sys.path.
sys.path.insert(0, str(ROOT))

from rrdns.process.version import version  # noqa: E402

# No CPU-specific compiler flags, so that a wheel runs on any machine of its architecture.
_FLAGS = ["-O3", "-Wno-unused-function"]
# The largest comes first, so that a parallel build does not wait for it at the end.
_SOURCES = {
    "rrdns.executor._native": "rrdns/executor/_native.pyx",
    "rrdns.model._domain_loops": "rrdns/model/_domain_loops.pyx",
    "rrdns.features.hosted_zones._fast_reader": "rrdns/features/hosted_zones/_fast_reader.pyx",
    "rrdns.server._loop": "rrdns/server/_loop.pyx",
    "rrdns.server._tcp": "rrdns/server/_tcp.pyx",
}


class CythonExtension(Extension):
    """An extension with its settings for Cython, which translates it when it is compiled."""

    # Use C semantics for division. Cython's other run-time checks, such as on list bounds, stay on.
    cython_directives: ClassVar = {"language_level": 3, "cdivision": True}
    cython_c_in_temp = True


def can_compile(environment: Mapping[str, str]) -> bool:
    """Whether there is a C compiler, and the headers of this Python."""
    compiler = environment.get("CC") or sysconfig.get_config_var("CC") or "cc"
    header = Path(sysconfig.get_path("include"), "Python.h")
    return shutil.which(compiler.split()[0]) is not None and header.exists()


def extensions(environment: Mapping[str, str]) -> list[Extension]:
    """Return the extensions to build; raises ValueError if RRDNS_NATIVE has an unknown value."""
    wanted = environment.get("RRDNS_NATIVE") or "auto"
    if wanted not in ("auto", "require", "skip"):
        raise ValueError(f"RRDNS_NATIVE is {wanted!r}: use auto, require or skip")
    if wanted == "skip":
        return []
    if wanted == "auto" and not can_compile(environment):
        # Skip Cython too: it would spend half a minute generating C that cannot be compiled.
        print("no C compiler or no Python.h: rrdns will run in pure Python")
        return []
    # RRDNS_NATIVE_FLAGS come last, so that they override the default compiler flags. `make
    # fuzz-native` relies on that.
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


class ParallelBuild(build_ext):
    """Compiles the extensions on all cores."""

    def build_extensions(self) -> None:
        """Translate all extensions to C first, so that the threads only wait for the compiler."""
        from Cython.Build import cythonize

        directives = CythonExtension.cython_directives
        cythonize(self.extensions, build_dir=self.build_temp, compiler_directives=directives)
        self.parallel = self.parallel or True
        super().build_extensions()


def stamp(directory: str) -> None:
    """Write the version of this build into a copy of the package."""
    path = Path(directory, "rrdns", "__init__.py")
    text = re.sub(r'(?m)^__version__ = ".*"$', f'__version__ = "{version(ROOT)}"', path.read_text())
    # Unlink before writing, because the copied file may be a hard link to the source file.
    path.unlink()
    path.write_text(text)


class StampedBuild(build_py):
    """Builds the modules for a wheel, with the full version; editable installs are not stamped."""

    def run(self) -> None:
        """Copy the modules, then write the version into the copy."""
        super().run()
        if not self.editable_mode:
            stamp(self.build_lib)


class StampedSource(sdist):
    """Builds an sdist with the commit in its version, since the sdist has no git history."""

    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        """Copy the source tree, then write the version into the copy."""
        super().make_release_tree(base_dir, files)
        stamp(base_dir)


if __name__ == "__main__":
    setup(
        version=version(ROOT),
        ext_modules=extensions(os.environ),
        cmdclass={"build_ext": ParallelBuild, "build_py": StampedBuild, "sdist": StampedSource},
    )
