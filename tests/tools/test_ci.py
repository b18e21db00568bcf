"""`.ci/run`: which targets it makes, where, and with which settings."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest
from support.waiting import DEADLINE_SECONDS

from tools.run_tests import INSTALL_COMMAND, REPORTS, REQUIRE_PROGRAMS

ROOT = Path(__file__).parents[2]
# Records its call. For `test`, it also leaves a report where tools/run_tests.py would.
MAKE_STUB = """\
import json, os, sys
from tools.run_tests import report_path

with open(os.environ["CALLS"], "a") as calls:
    print(json.dumps([sys.argv[1:], os.getcwd(), dict(os.environ)]), file=calls)
if "test" in sys.argv:
    report_path("pure").parent.mkdir(parents=True, exist_ok=True)
    report_path("pure").touch()
sys.exit(os.environ["FAILING"] in sys.argv)
"""


class Call(NamedTuple):
    """One call of make."""

    words: list[str]
    directory: str
    environment: dict[str, str]


type RunCi = Callable[..., tuple[int, list[Call]]]


def write_script(path: Path, command: str) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\n{command}\n")
    path.chmod(0o755)


@pytest.fixture
def checkout(tmp_path: Path, require_program) -> Path:
    """A repository with the real `.ci/run`, which installs nothing."""
    directory = tmp_path.resolve() / "my rrdns"
    shutil.copytree(ROOT / ".ci", directory / ".ci")
    write_script(directory / INSTALL_COMMAND, "true")
    git = [require_program("git"), "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    for words in ("init --quiet", "add .", "commit --quiet --message=Start"):
        subprocess.run(
            [*git, *words.split()],
            cwd=directory,
            env={"PATH": os.environ["PATH"]},
            check=True,
            timeout=DEADLINE_SECONDS,
        )
    return directory


@pytest.fixture
def run_ci(checkout: Path, tmp_path: Path, require_program) -> RunCi:
    """Run `.ci/run` with a stub for make; return its exit status and the calls of make."""
    (tmp_path / "make.py").write_text(MAKE_STUB)
    stub = shlex.join([sys.executable, str(tmp_path / "make.py")])
    write_script(tmp_path / "bin/make", f'exec {stub} "$@"')

    def run(failing: str = "nothing") -> tuple[int, list[Call]]:
        environment = {
            "PATH": f"{tmp_path}/bin:{os.environ['PATH']}",
            "PYTHONPATH": str(ROOT),
            "TMPDIR": str(tmp_path),
            "CALLS": str(tmp_path / "calls"),
            "FAILING": failing,
        }
        command = [require_program("bash"), checkout / ".ci/run"]
        done = subprocess.run(command, env=environment, check=False, timeout=DEADLINE_SECONDS)
        lines = (tmp_path / "calls").read_text().splitlines()
        return done.returncode, [Call(*json.loads(line)) for line in lines]

    return run


def test_ci_runs_the_quick_hidden_and_slow_tests_once_each(run_ci: RunCi, require_program) -> None:
    status, calls = run_ci()
    assert status == 0
    commands = "".join(
        subprocess.check_output(
            [require_program("make"), "--dry-run", "--old-file=setup", *call.words],
            cwd=ROOT,
            env={"PATH": os.environ["PATH"]},
            text=True,
            timeout=DEADLINE_SECONDS,
        )
        for call in calls
    )
    assert re.findall(r"tools\.run_tests *(\S*)", commands) == ["", "--hidden", "--slow"]
    assert " COVERAGE=1 " in commands
    assert "mypy" in commands
    assert {call.environment[REQUIRE_PROGRAMS] for call in calls} == {"1"}


def test_the_quick_tests_run_in_a_clone_with_unusual_settings(run_ci: RunCi, checkout) -> None:
    (quick,) = (call for call in run_ci()[1] if "test" in call.words)
    assert Path(quick.directory) != checkout
    assert " " in Path(quick.directory).name
    assert {"CI", "TZ", "FORCE_COLOR", "http_proxy", "https_proxy"} <= quick.environment.keys()
    assert len(Path(quick.environment["TMPDIR"]).name) > 50


@pytest.mark.parametrize(
    ("failing", "status", "kept"),
    [("nothing", 0, ["pure.xml"]), ("test", 1, ["pure.xml"]), ("check", 1, [])],
)
def test_the_checkout_keeps_the_reports_of_this_run_only(
    run_ci: RunCi, checkout: Path, failing: str, status: int, kept: list[str]
) -> None:
    reports = checkout / "build/junit"
    reports.mkdir(parents=True)
    (reports / "slow.xml").touch()
    actual, calls = run_ci(failing)
    assert actual == status
    assert {call.environment[REPORTS] for call in calls} == {str(reports)}
    assert [path.name for path in reports.glob("*")] == kept
