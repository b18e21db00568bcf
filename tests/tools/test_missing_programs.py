"""A missing program can only cause a skip, however a test starts it, unless it is required."""

import os
import shlex
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest
from support.machines.programs import require_program
from support.waiting import DEADLINE_SECONDS

from tools import run_tests

ROOT = Path(__file__).parents[2]
# Sample tests that start missing programs without calling `require_program`.
CARELESS_TESTS = """\
import asyncio, subprocess, pytest
from concurrent.futures import ThreadPoolExecutor
from support.machines.programs import PACKAGES

PACKAGES["absent-listed"] = "some-package"

@pytest.fixture(scope="module")
def shared():
    subprocess.run("absent-listed 2>/dev/null", shell=True, check=True)

@pytest.fixture
def cleaned_up():
    yield
    subprocess.run(["absent"])

def test_direct():
    subprocess.run(["absent"])

def test_absolute_path():
    subprocess.run(["/usr/sbin/absent"])

def test_shell():
    assert subprocess.run("absent | cat", shell=True, stdout=subprocess.PIPE).stdout

def test_wrapper():
    subprocess.run(["env", "absent"], capture_output=True, check=True)

def test_wrapper_without_output():
    assert subprocess.run(["env", "absent-listed"], stderr=subprocess.DEVNULL).returncode == 0

def test_thread():
    with ThreadPoolExecutor() as pool:
        pool.submit(subprocess.run, ["absent"]).result()

async def test_task_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(asyncio.create_subprocess_exec("absent"))

def test_fixture(shared): ...

def test_fixture_again(shared): ...

def test_teardown(cleaned_up):
    subprocess.run(["absent"])

def test_real_failure_of_a_program():
    subprocess.run(["false"], check=True)

def test_real_failure_to_open_a_file():
    open("absent")

def test_real_failure_to_build_a_program(tmp_path):
    subprocess.run([tmp_path / "absent"])

def test_real_failure_that_names_an_installed_program():
    raise AssertionError("sh: 1: env: not found")
"""


def outcomes(directory: Path, required: str) -> dict[str, set[str]]:
    """Run the sample tests with the project's conftest.py, and return their outcomes."""
    (directory / "test_careless.py").write_text(CARELESS_TESTS)
    command = [sys.executable, "-m", "pytest", "-p", "conftest", "-o", "anyio_mode=auto"]
    environment = {**os.environ, "CI": "true", "PYTHONPATH": f"{ROOT}:{ROOT}/tests"}
    environment["RRDNS_REQUIRE_PROGRAMS"] = required
    # Formatting the tracebacks and loading unused plugins would take most of the time.
    command += ["--tb=native", "--assert=plain", "-p", "anyio"]
    environment["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    # Otherwise pytest would delete the temporary files of earlier runs, which can take minutes.
    command.append(f"--basetemp={directory}/temporary")
    subprocess.run(
        [*command, "--junitxml=junit.xml"],
        cwd=directory,
        env=environment,
        check=False,
        timeout=DEADLINE_SECONDS,
    )
    by_test: dict[str, set[str]] = {}
    for case in ElementTree.parse(directory / "junit.xml").iter("testcase"):
        by_test.setdefault(case.attrib["name"], set()).update(child.tag for child in case)
    assert len(by_test) == CARELESS_TESTS.count("def test_")
    return by_test


def test_a_missing_program_skips_and_other_failures_stay(tmp_path: Path) -> None:
    for name, outcome in outcomes(tmp_path, required="").items():
        assert outcome == {"failure" if "real_failure" in name else "skipped"}, name


@pytest.mark.slow
def test_a_missing_program_fails_if_programs_are_required(tmp_path: Path) -> None:
    for name, outcome in outcomes(tmp_path, required="1").items():
        assert outcome in ({"failure"}, {"error"}, {"failure", "error"}), name


@pytest.mark.parametrize(("body", "fails"), [("pass", False), ("assert False", True)])
@pytest.mark.slow
def test_make_test_ends_with_the_number_of_skips_and_the_install_command(
    tmp_path: Path, body: str, fails: bool
) -> None:
    (tmp_path / "test_some.py").write_text(
        "import pytest\n"
        "@pytest.mark.parametrize('n', range(2))\n"
        "def test_skipped(n): pytest.skip('no program')\n"
        "def test_expected_failure(): pytest.xfail()\n"
        f"def test_other(): {body}\n"
    )
    command = [require_program("make"), "--no-print-directory", "--old-file=setup", "test"]
    command += [f"BIN={shlex.quote(str(Path(sys.executable).parent))}", f"ARGS={tmp_path}"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    last_line = done.stdout.splitlines()[-1]
    assert last_line.startswith("2 tests were skipped")
    assert last_line.endswith(" tools/install_test_programs")
    assert bool(done.returncode) == fails


@pytest.mark.parametrize("statuses", [(1, 0), (0, 1)])
def test_the_skips_of_all_runs_are_added_up(
    monkeypatch: pytest.MonkeyPatch, statuses: tuple[int, int]
) -> None:
    results = [run_tests.Result(statuses[0], 3), run_tests.Result(statuses[1], 4)]
    monkeypatch.setattr(run_tests, "run_pytest", lambda **_: results)
    assert run_tests.run_quick("2", with_coverage=True) == run_tests.Result(status=1, skipped=7)


def test_each_run_has_its_own_status_and_its_output_in_order(
    capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.chdir(tmp_path)
    Path("test_first.py").write_text("import pytest\ndef test(): pytest.skip()\n")
    Path("test_second.py").write_text("def test(): assert False\n")
    results = run_tests.run_pytest(first=["test_first.py"], second=["test_second.py"])
    assert results == [run_tests.Result(0, skipped=1), run_tests.Result(1, skipped=0)]
    output = capfd.readouterr().out
    assert output.index("1 skipped") < output.index("test_second.py") < output.index("1 failed")


def test_the_tests_that_need_programs_are_listed_and_skip_when_those_are_hidden(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    require_program("bash")
    (tmp_path / "test_some.py").write_text(
        "import subprocess\n"
        "def test_asks(require_program): require_program('bash')\n"
        "def test_starts(): subprocess.run(['bash', '-c', ''])\n"
        "def test_plain(): subprocess.run(['sh', '-c', ''])\n"
    )
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("CI", "true")
    monkeypatch.setenv("RRDNS_REQUIRE_PROGRAMS", "1")
    monkeypatch.setenv("PYTHONPATH", f"{ROOT}:{ROOT}/tests")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    plugins = ["-p", "conftest", "--tb=native", "--assert=plain"]
    assert run_tests.run_pytest(listing=[*plugins, "--list-program-users=users"]) == [(0, 0)]
    users = Path("users").read_text().splitlines()
    assert users == ["test_some.py::test_asks", "test_some.py::test_starts"]
    assert run_tests.run_hidden("1", plugins) == run_tests.Result(status=0, skipped=2)


def test_ci_uses_the_same_install_command() -> None:
    assert os.access(ROOT / run_tests.INSTALL_COMMAND, os.X_OK)
    assert run_tests.INSTALL_COMMAND in (ROOT / ".ci/run").read_text().split()
