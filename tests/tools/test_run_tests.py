"""tools/run_tests.py: the reports that it keeps, and when it requires complete coverage."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from tools import run_tests
from tools.run_tests import REPORTS, REQUIRE_PROGRAMS, Result

ROOT = Path(__file__).parents[2]


@pytest.fixture
def reports(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The directory for the reports of runs in `tmp_path`; it does not exist yet."""
    directory = tmp_path / "my build/junit"
    monkeypatch.setenv(REPORTS, str(directory))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.chdir(tmp_path)
    return directory


def test_reports_go_to_build_by_default(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(REPORTS)
    assert run_tests.report_path("pure") == ROOT / "build/junit/pure.xml"


def test_a_run_inside_a_test_leaves_the_real_reports_alone(pytestconfig: pytest.Config) -> None:
    directory = run_tests.report_path("selected").parent
    assert directory != ROOT / "build/junit"
    assert directory != Path(pytestconfig.getoption("xmlpath") or "").parent


@pytest.mark.parametrize(
    ("arguments", "names"),
    [
        ([], ["pure", "others"]),
        (["--hidden", "some"], ["hidden"]),
        (["--slow"], ["slow"]),
        (["some"], ["selected"]),
    ],
)
def test_each_kind_of_run_has_its_own_report(monkeypatch, tmp_path, arguments, names) -> None:
    run_pytest = Mock(return_value=[Result(0, 0)] * len(names))
    monkeypatch.setattr(run_tests, "run_pytest", run_pytest)
    monkeypatch.setattr(run_tests, "_PROGRAM_USERS", tmp_path / "users")
    monkeypatch.delenv("COVERAGE", raising=False)
    assert run_tests.main(arguments) == 0
    assert list(run_pytest.call_args.kwargs) == names


def test_the_report_of_a_failure_is_kept(reports: Path) -> None:
    Path("test_some.py").write_text("def test(): assert False, 'by chance'\n")
    assert run_tests.run_pytest(others=["test_some.py"]) == [Result(1, skipped=0)]
    assert "by chance" in (reports / "others.xml").read_text()


def test_a_crash_is_not_judged_by_an_earlier_report(reports: Path) -> None:
    reports.mkdir(parents=True)
    for name in ("pure.xml", "slow.xml"):
        (reports / name).write_text("<testsuite><testcase><skipped/></testcase></testsuite>")
    Path("test_some.py").write_text("import os\ndef test(): os._exit(7)\n")
    assert run_tests.run_pytest(pure=["test_some.py"]) == [Result(7, skipped=0)]
    assert [path.name for path in reports.iterdir()] == ["slow.xml"]


@pytest.mark.parametrize(
    ("skipped", "required", "percent"), [(0, "", 100), (1, "", 0), (1, "1", 100)]
)
def test_skips_excuse_missing_coverage_unless_programs_are_required(
    monkeypatch: pytest.MonkeyPatch, skipped: int, required: str, percent: int
) -> None:
    monkeypatch.setenv("CI", "true")
    monkeypatch.setenv(REQUIRE_PROGRAMS, required)
    monkeypatch.setattr(run_tests, "run_pytest", lambda **_: [Result(0, skipped), Result(0, 0)])
    monkeypatch.setattr(run_tests.subprocess, "call", coverage := Mock(return_value=0))
    run_tests.run_quick("2", with_coverage=True)
    assert f"--fail-under={percent}" in coverage.call_args.args[0]
