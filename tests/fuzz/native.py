"""`make fuzz-native`: fuzzes the C executor under two sanitizers, for SECONDS.

The extension is built again in a separate directory, with AddressSanitizer and
UndefinedBehaviorSanitizer. A subprocess that preloads the sanitizer runtime feeds it mutations of
the golden test packets until the time is up.
"""

import os
import random
import subprocess
import sys
import time
from pathlib import Path

from support.machines.programs import missing, require_compiler, require_program
from support.waiting import DEADLINE_SECONDS

ROOT = Path(__file__).parents[2]
_DIRECTORY = ROOT / "build" / "fuzz-native"
_RUNTIME = "libasan.so"
_FLAGS = "-O0 -g1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=all"
_BUILD_SECONDS = 300
_BATCH = 500
_LAST = "last-input"
_BUILD = """\
import os, runpy, sys
from setuptools import setup

names = sys.argv.pop().split()
found = runpy.run_path("setup.py")["extensions"](os.environ)
setup(name="rrdns", ext_modules=[each for each in found if each.name in names])
"""


def build(
    directory: Path = _DIRECTORY,
    flags: str = _FLAGS,
    needed: str = _RUNTIME,
    names: tuple[str, ...] = ("rrdns.executor._native",),
) -> Path:
    """Build the extensions with sanitizers unless they are up to date; return their directory."""
    require_compiler()
    require_program("gcc")
    if not runtime(needed).is_absolute():
        missing(f"the compiler has no {needed}: apt-get install gcc libc6-dev")
    command = [sys.executable, "-c", _BUILD, "-q", "build_ext", "--parallel", "2"]
    command += ["--build-lib", str(directory), "--build-temp", str(directory / "temp")]
    command.append(" ".join(names))
    words = {"RRDNS_NATIVE": "require", "RRDNS_NATIVE_FLAGS": flags}
    done = subprocess.run(
        command,
        cwd=ROOT,
        env={**os.environ, **words},
        capture_output=True,
        text=True,
        timeout=_BUILD_SECONDS,
        check=False,
    )
    if done.returncode:
        raise AssertionError(f"the build with sanitizers failed:\n{done.stdout}{done.stderr}")
    return directory


def run(directory: Path, seconds: int, seed: int) -> subprocess.CompletedProcess[str]:
    """Fuzz for `seconds`, in an interpreter with the sanitizers' runtime."""
    words = {
        "LD_PRELOAD": str(runtime(_RUNTIME)),
        # Ignore leaks, since CPython leaks on purpose. Use plain malloc, so that AddressSanitizer
        # sees each allocation.
        "ASAN_OPTIONS": "detect_leaks=0",
        "UBSAN_OPTIONS": "print_stacktrace=1",
        "PYTHONMALLOC": "malloc",
        "PYTHONPATH": os.pathsep.join((str(ROOT), str(ROOT / "tests"))),
    }
    done = subprocess.run(
        [sys.executable, "-m", "fuzz.native", str(seconds), str(directory), str(seed)],
        env={**os.environ, **words},
        capture_output=True,
        text=True,
        timeout=seconds + 120,
        check=False,
    )
    if done.returncode:
        done.stderr += f"found by {(directory / _LAST).read_bytes().hex()}\n"
    return done


def runtime(library: str) -> Path:
    """Return a sanitizer's library; the path is not absolute if the compiler has none."""
    command = ["gcc", f"-print-file-name={library}"]
    return Path(
        subprocess.run(
            command, capture_output=True, text=True, check=True, timeout=DEADLINE_SECONDS
        ).stdout.strip()
    )


def _look(seconds: int, directory: Path, seed: int) -> str:
    """Fuzz in the current process; a sanitizer aborts the process if it finds an error."""
    import rrdns.executor

    rrdns.executor.__path__.insert(0, str(directory / "rrdns" / "executor"))
    from rrdns.executor import _native

    assert directory in Path(_native.__file__ or "").parents
    from fuzz.inputs import mutated, packets
    from fuzz.native_target import NativeTarget
    from fuzz.snapshots import golden_snapshots

    queries, target = packets(), NativeTarget(golden_snapshots())
    end = time.monotonic() + seconds
    number = 0
    # Write each input to a file before running it, because a sanitizer aborts the process.
    last = os.open(directory / _LAST, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
    while not number or time.monotonic() < end:
        for data in mutated(queries, _BATCH, seed + number):
            os.ftruncate(last, os.pwrite(last, data, 0))
            target(data)
        number += 1
    os.close(last)
    return f"{target.count} inputs, {target.hits} hits, seed {seed}: nothing found"


def main() -> None:
    """Fuzz for the number of seconds given on the command line."""
    seconds = int(sys.argv[1])
    if len(sys.argv) > 2:
        sys.stdout.write(_look(seconds, Path(sys.argv[2]), int(sys.argv[3])) + "\n")
        return
    done = run(build(), seconds, random.SystemRandom().randrange(2**32))
    sys.stdout.write(done.stdout)
    sys.stderr.write(done.stderr)
    sys.exit(done.returncode)


if __name__ == "__main__":
    main()
