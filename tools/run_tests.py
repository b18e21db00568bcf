"""Runs pytest for `make test`, `test-slow` (`--slow`) and `test-hidden` (`--hidden`).

`make test` runs the tests that are not marked `slow`; if COVERAGE is set, it also checks the
coverage of the pure modules. With arguments, it runs pytest once on them, slow tests included.

Each run of pytest leaves a JUnit report in build/junit/, or in the directory RRDNS_TEST_REPORTS:
pure.xml and others.xml, hidden.xml, slow.xml, or selected.xml for `make test` with arguments.
"""

import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from tools import packages

INSTALL_COMMAND = "tools/install_test_programs"
# The names of two environment variables.
REQUIRE_PROGRAMS = "RRDNS_REQUIRE_PROGRAMS"
REPORTS = "RRDNS_TEST_REPORTS"
# The tests that needed an optional program in the last `make test`, one on each line.
_PROGRAM_USERS = packages.ROOT / "build/program-users.txt"
_QUICK = ("-m", "not slow", "--quiet")
# Without `-m`, the slow tests of a directory are left out. A later `-m` overrides this one.
_WITH_SLOW = ("-m", "slow or not slow")
_COVERAGE = ("--cov=rrdns", "--cov-branch", "--cov-report=")
# Keep the collection order, which starts the longest test files first.
_PARALLEL = ("--dist=loadfile", "--no-loadscope-reorder", "--durations=10")


class Result(NamedTuple):
    """The exit status of a run, and the number of tests that it skipped."""

    status: int
    skipped: int


def are_programs_required() -> bool:
    """Return whether a test that lacks a program or a privilege fails instead of being skipped."""
    return os.environ.get(REQUIRE_PROGRAMS) == "1"


def report_path(name: str) -> Path:
    """Return where the run of that name leaves its JUnit report."""
    return Path(os.environ.get(REPORTS) or packages.ROOT / "build/junit", f"{name}.xml")


def run_pytest(**runs: Sequence[str]) -> list[Result]:
    """Run pytest with each list of arguments, all at once; show one output after the other.

    A run's keyword names its report.
    """
    # The later runs write to a pipe, where pytest would not use colours.
    colour = ["--color=yes"] if sys.stdout.isatty() and "NO_COLOR" not in os.environ else []
    reports = [report_path(name) for name in runs]
    for report in reports:
        # A run that crashes writes no report, and must not be judged by an earlier one.
        report.unlink(missing_ok=True)
    processes = [
        subprocess.Popen(
            [sys.executable, "-m", "pytest", f"--junitxml={report}", *colour, *arguments],
            stdout=None if report == reports[0] else subprocess.PIPE,
        )
        for report, arguments in zip(reports, runs.values(), strict=True)
    ]
    return list(map(_follow, processes, reports, strict=True))


def _follow(process: subprocess.Popen[bytes], report: Path) -> Result:
    """Show the output of a run until it ends."""
    with process:
        while process.stdout and (output := os.read(process.stdout.fileno(), 4096)):
            sys.stdout.buffer.write(output)
            sys.stdout.flush()
    if not report.exists():
        return Result(process.returncode, 0)
    skips = ElementTree.parse(report).iter("skipped")  # noqa: S314 - pytest just wrote it
    return Result(process.returncode, sum(skip.get("type") != "pytest.xfail" for skip in skips))


def run_quick(jobs: str, *, with_coverage: bool) -> Result:
    """Run the tests that are not slow; optionally require full coverage of the pure modules."""
    # The tests of the pure (I/O-free) modules are many and tiny. Collecting them in each worker and
    # reporting from there would double their cost, so they get one process beside the workers.
    quick = (*_QUICK, f"--list-program-users={_PROGRAM_USERS}")
    pure, others = run_pytest(
        pure=["--part=pure", *quick, *(_COVERAGE if with_coverage else ())],
        others=["--part=others", *quick, *_PARALLEL, f"--numprocesses={jobs}"],
    )
    if pure.status:
        print("FAILED: the tests of the pure modules; see the first report above.")  # noqa: T201
    status = pure.status or others.status or (_check_coverage(pure) if with_coverage else 0)
    return Result(status, pure.skipped + others.skipped)


def run_slow(jobs: str, arguments: Sequence[str]) -> Result:
    """Run the slow tests: all of them in parallel, or those that the arguments select."""
    parallel = (*_PARALLEL, f"--numprocesses={jobs}")
    return run_pytest(slow=["-m", "slow", *(arguments or parallel)])[0]


def run_hidden(jobs: str, arguments: Sequence[str]) -> Result:
    """Hide the optional programs, and run the given tests or those that needed such a program."""
    if not arguments:
        users = sorted(set(_PROGRAM_USERS.read_text().splitlines()))
        arguments = [*_QUICK, *_PARALLEL, f"--numprocesses={jobs}", *users]
    # Skips are expected here, so report only failures and errors.
    return run_pytest(hidden=["--hide-programs", "-rfE", *_WITH_SLOW, *arguments])[0]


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
    is_required = not pure.skipped or are_programs_required()
    options = ("--show-missing", "--skip-covered", f"--fail-under={100 if is_required else 0}")
    report = [sys.executable, "-m", "coverage", "report"]
    return subprocess.call([*report, *options, *packages.pure_files()])


def main(arguments: Sequence[str]) -> int:
    """Run the tests, print the summary, and return the exit status."""
    jobs = os.environ.get("JOBS", "auto")
    # Without cached bytecode, each run would compile the tests and the development tools again.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    match arguments:
        case ["--slow", *selection]:
            result = run_slow(jobs, selection)
        case ["--hidden", *selection]:
            return run_hidden(jobs, selection).status
        case []:
            _PROGRAM_USERS.parent.mkdir(exist_ok=True)
            _PROGRAM_USERS.write_text("")
            result = run_quick(jobs, with_coverage=bool(os.environ.get("COVERAGE")))
        case _:
            [result] = run_pytest(selected=[*_WITH_SLOW, *arguments])
    print(summary(result.skipped, is_root=os.geteuid() == 0))  # noqa: T201
    return result.status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
