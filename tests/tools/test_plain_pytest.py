"""pytest works without make: what it needs installed, and which tests it selects."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support.machines.environment import for_downloads

from tools.lock import EVERYTHING, LOCKS

ROOT = Path(__file__).parents[2]
SAMPLE_TESTS = """\
import pytest

def test_quick(): pass

@pytest.mark.slow
def test_slow(): pass
"""


def run(directory: Path, *command, status: int = 0, **variables: str) -> str:
    done = subprocess.run(
        command,
        cwd=directory,
        env={**os.environ, **variables},
        capture_output=True,
        text=True,
        timeout=900,
        check=False,
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("pytest", "a:quick b:quick"),
        ("pytest -m slow", "a:slow b:slow"),
        ("pytest some some/test_a.py -p xdist.plugin -n 1", "a:quick a:slow b:quick"),
        ("pytest ./some/test_a.py::test_slow", "a:slow"),
        ("tools.run_tests some", "a:quick a:slow b:quick b:slow"),
        ("tools.run_tests some -m slow", "a:slow b:slow"),
        ("tools.run_tests --hidden some", "a:quick a:slow b:quick b:slow"),
    ],
)
def test_slow_tests_run_only_on_request(tmp_path: Path, command: str, expected: str) -> None:
    (tmp_path / "some").mkdir()
    for name in "ab":
        (tmp_path / f"some/test_{name}.py").write_text(SAMPLE_TESTS)
    options = ["-p", "conftest", "-rp", "--assert=plain", f"--basetemp={tmp_path}/temporary"]
    output = run(
        tmp_path,
        *(sys.executable, "-m", *command.split(), *options),
        PYTHONPATH=f"{ROOT}:{ROOT}/tests",
        PYTEST_DISABLE_PLUGIN_AUTOLOAD="1",
    )
    passed = re.findall(r"PASSED some/test_(\w)\.py::test_(\w+)", output)
    assert sorted(map(":".join, passed)) == expected.split()


@pytest.mark.parametrize("module", ["hypothesis", "pytest_timeout", "dnslib"])
def test_a_missing_library_gets_one_line_with_the_install_command(module: str) -> None:
    script = f"import sys, pytest; sys.modules[{module!r}] = None; pytest.main(['--collect-only'])"
    output = run(ROOT, sys.executable, "-c", script, status=1, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    [line] = output.splitlines()
    assert line.startswith(f"{module} is missing.")
    assert line.endswith("pip install -e '.[dev]'")


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_the_dev_extra_is_enough_to_collect_the_tests(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.delenv("PYTHONPATH", raising=False)
    # The tests would insist on the C extensions.
    monkeypatch.delenv("RRDNS_REQUIRE_PROGRAMS", raising=False)
    source = tmp_path / "rrdns"
    ignored = (pattern.rstrip("/") for pattern in (ROOT / ".gitignore").read_text().split())
    shutil.copytree(ROOT, source, ignore=shutil.ignore_patterns(".git", *ignored))
    # Constraints add no library. They keep a new release of one from changing the result.
    pins = re.findall(r"(?m)^(\w.*) \\$", (LOCKS / EVERYTHING).read_text())
    (source / "pins.txt").write_text("\n".join(pins))
    run(source, sys.executable, "-m", "venv", "venv")
    install = ["venv/bin/pip", "install", "--no-compile", "--constraint=pins.txt", "-e", ".[dev]"]
    run(source, *install, **{**for_downloads(), "RRDNS_NATIVE": "skip"})

    def collected(*options: str) -> set[str]:
        output = run(source, "venv/bin/pytest", "--collect-only", "--quiet", *options)
        return set(re.findall(r"(?m)^tests/.*::.*", output))

    plain = collected()
    assert plain
    # This also shows that the IDs do not change between runs, which `pytest -n` requires.
    assert plain == collected("-m", "not slow")
