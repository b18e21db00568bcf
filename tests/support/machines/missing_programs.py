"""A pytest plugin: a test that fails because a program is not installed is skipped instead.

`require_program` skips early and is the better way. This plugin covers the tests that lack such a
call. With RRDNS_REQUIRE_PROGRAMS=1 it does nothing, so those tests fail.

A failure is attributed to a program that is not installed if
- Python could not execute the program,
- a shell or a wrapper such as `ip netns exec` reported that it could not, or
- the test started a command line that names the program, and `PACKAGES` knows it as one. This
  covers wrappers whose output the test discards.

With `--list-program-users`, it also lists the tests that need a program, for `make test-hidden`.
"""

import os
import re
import subprocess
import traceback
from collections.abc import Iterator
from functools import wraps

import pytest

from support.machines.programs import PACKAGES, find_program, not_installed, required
from tools.run_tests import are_programs_required

# A bare name, or a path in a system directory: a missing file of the project is a real failure.
_PROGRAM = r"((?:/(?:usr|bin|sbin|opt)/[\w.+/-]*)?[\w.+-]+)"
_LAUNCH_ERRORS = [
    re.compile(pattern)
    for pattern in (
        rf": {_PROGRAM}: (?:command )?not found",  # sh, bash
        rf'exec of "{_PROGRAM}" failed: No such file',  # ip netns exec
        rf"failed to execute {_PROGRAM}: No such file",  # nsenter, unshare, setpriv, prlimit
        rf"(?:env:|failed to run command) \W{_PROGRAM}\W: No such file",  # env, timeout, stdbuf
        rf"make(?:\[\d+\])?: {_PROGRAM}: No such file",
    )
]
_command_lines: list[str] = []


def pytest_configure() -> None:
    """Record the command lines that tests start."""
    # An audit hook would see them too, but it slows down every `id()`, `open()` and import.
    start = subprocess.Popen.__init__

    @wraps(start)
    def record_and_start(process: subprocess.Popen, args, *others, **options) -> None:
        words = [args] if isinstance(args, str | bytes | os.PathLike) else args
        _command_lines.append(" ".join(map(os.fsdecode, words)))
        start(process, args, *others, **options)

    subprocess.Popen.__init__ = record_and_start


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    """Forget the programs of the previous test."""
    _command_lines.clear()
    required.clear()


def pytest_runtest_teardown(item: pytest.Item) -> None:
    """List the test's function if it has asked for an optional program, or has started one."""
    path = item.config.getoption("list_program_users")
    if path and (required or any(_started_programs())):
        with path.open("a") as file:
            file.write(item.nodeid.partition("[")[0] + "\n")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo) -> Iterator[None]:
    """Turn the failure of a test or of its fixtures into a skip if a program is missing."""
    report = yield
    if report.failed and call.excinfo is not None and not are_programs_required():
        output = "\n".join(text for _, text in report.sections)
        if program := _missing_program(call.excinfo.value, output):
            # A teardown failure counts as passed, because the test's own outcome was already
            # reported.
            report.outcome = "passed" if call.when == "teardown" else "skipped"
            place = (str(item.path), (item.location[1] or 0) + 1, not_installed(program))
            report.longrepr = place if report.skipped else None
    return report


def _missing_program(failure: BaseException, output: str) -> str | None:
    # Cache the result on the exception, which a shared fixture raises again for each of its tests.
    if not hasattr(failure, "missing_program"):
        absent = (name for name in _suspects(failure, output) if find_program(name) is None)
        vars(failure)["missing_program"] = next(absent, None)
    return failure.missing_program


def _suspects(failure: BaseException, output: str) -> Iterator[str]:
    for error in _with_causes(failure):
        if _is_exec_failure(error) and re.fullmatch(_PROGRAM, str(error.filename)):
            yield str(error.filename)
        output += f"\n{error}\n{os.fsdecode(getattr(error, 'stderr', None) or '')}"
    for pattern in _LAUNCH_ERRORS:
        yield from pattern.findall(output)
    yield from _started_programs()


def _started_programs() -> Iterator[str]:
    for line in _command_lines:
        yield from (word for word in re.split(r"[\s;|&()]+", line) if word in PACKAGES)


def _with_causes(error: BaseException) -> Iterator[BaseException]:
    yield error
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
    for cause in (*members, error.__context__):
        if cause is not None:
            yield from _with_causes(cause)


def _is_exec_failure(error: BaseException) -> bool:
    frames = traceback.extract_tb(error.__traceback__)
    return isinstance(error, FileNotFoundError) and any(
        frame.name == "_execute_child" for frame in frames
    )
