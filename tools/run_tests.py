"""Runs pytest for `make test` and, with `--slow`, for `make test-slow`; counts skipped tests.

`make test` runs the tests that are not marked `slow`; if COVERAGE is set, it also checks the
coverage of the pure modules. With arguments, it runs pytest once on them, slow tests included.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from tools import packages

INSTALL_COMMAND = "tools/install_test_programs"
_QUICK = ("-m", "not slow")
# Keep the collection order, which starts the longest test files first.
_PARALLEL = ("--dist=loadfile", "--no-loadscope-reorder", "--durations=10")


class Result(NamedTuple):
    """The exit status of a run, and the number of tests that it skipped."""

    status: int
    skipped: int


def run_pytest(*arguments: str) -> Result:
    """Run pytest once."""
    with tempfile.TemporaryDirectory() as directory:
        report = Path(directory, "junit.xml")
        status = _run_module("pytest", f"--junitxml={report}", *arguments)
        if not report.exists():
            return Result(status, 0)
        skips = ElementTree.parse(report).iter("skipped")  # noqa: S314 - pytest just wrote it
        return Result(status, sum(skip.get("type") != "pytest.xfail" for skip in skips))


def run_quick(jobs: str) -> Result:
    """Run the tests that are not slow."""
    return run_pytest(*_PARALLEL, f"--numprocesses={jobs}", *_QUICK)


def run_quick_with_coverage(jobs: str) -> Result:
    """Run the tests that are not slow, and require complete branch coverage of the pure modules."""
    pure_tests = packages.pure_tests()
    # Only the unit tests of the pure (I/O-free) modules count, and they never wait.
    coverage = ("--cov=rrdns", "--cov-branch", "--cov-report=")
    cores = len(os.sched_getaffinity(0))
    pure = run_pytest(*_PARALLEL, f"--numprocesses={cores}", *_QUICK, *coverage, *pure_tests)
    ignored = [f"--ignore={path}" for path in pure_tests]
    others = run_pytest(*_PARALLEL, f"--numprocesses={jobs}", *_QUICK, *ignored)
    status = pure.status or others.status or _check_coverage(pure)
    return Result(status, pure.skipped + others.skipped)


def run_slow(jobs: str, arguments: Sequence[str]) -> Result:
    """Run the slow tests: all of them in parallel, or those that the arguments select."""
    parallel = (*_PARALLEL, f"--numprocesses={jobs}")
    return run_pytest("-m", "slow", *(arguments or parallel))


def summary(skipped: int, *, is_root: bool) -> str:
    """Return the last line of `make test`."""
    count = "1 test was" if skipped == 1 else f"{skipped} tests were"
    if not skipped:
        return f"{count} skipped. {INSTALL_COMMAND} has nothing to add for these tests."
    if is_root:
        return f"{count} skipped. To install their programs: {INSTALL_COMMAND}"
    return f"{count} skipped (some need root). To install their programs: sudo {INSTALL_COMMAND}"


def _check_coverage(pure: Result) -> int:
    # Skipped tests leave lines uncovered, such as those that call the compiled extensions.
    is_required = not pure.skipped or os.environ.get("CI") == "true"
    options = ("--show-missing", "--skip-covered", f"--fail-under={100 if is_required else 0}")
    return _run_module("coverage", "report", *options, *packages.pure_files())


def _run_module(*words: str) -> int:
    return subprocess.call([sys.executable, "-m", *words])


def main(arguments: Sequence[str]) -> int:
    """Run the tests, print the summary, and return the exit status."""
    jobs = os.environ.get("JOBS", "auto")
    match arguments:
        case ["--slow", *selection]:
            result = run_slow(jobs, selection)
        case [] if os.environ.get("COVERAGE"):
            result = run_quick_with_coverage(jobs)
        case []:
            result = run_quick(jobs)
        case _:
            result = run_pytest(*arguments)
    print(summary(result.skipped, is_root=os.geteuid() == 0))  # noqa: T201
    return result.status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
