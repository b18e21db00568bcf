"""The few files that an older Python must run: the agent, and what pip needs to refuse rrdns."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
AGENT = "agent/rrdns-agent"
# Prints the files of this repository that setup.py imports.
SETUP_IMPORTS = """
import setup, sys
print(*(one.__file__ for name, one in sys.modules.items() if name.startswith("rrdns")), sep="\\n")
"""


def python(*words: str, text: str = "") -> subprocess.CompletedProcess[str]:
    command = [sys.executable, *words]
    return subprocess.run(command, cwd=ROOT, input=text, capture_output=True, text=True)


def test_the_agent_has_the_syntax_of_python_3_6() -> None:
    ast.parse((ROOT / AGENT).read_text(), feature_version=(3, 6))


@pytest.mark.parametrize(
    ("code", "finding"),
    [
        ("from typing import List\n\nX: List[int] = []\n", ""),
        ('def _copy(one: "_Later") -> None: ...\nclass _Later: ...\n', ""),
        ("def _copy(one: _Later) -> None: ...\nclass _Later: ...\n", "F821"),
        ("X: list[int] = []\n", "FA102"),
        ("lazy import os\n\nX = os.sep\n", "invalid-syntax"),
    ],
)
def test_ruff_holds_the_agent_to_an_old_python(code: str, finding: str) -> None:
    options = ("--no-cache", "--quiet", "--output-format=json", f"--stdin-filename={AGENT}")
    done = python("-m", "ruff", "check", *options, text=f'"""The agent."""\n\n{code}')
    assert done.returncode == bool(finding), done.stdout + done.stderr
    assert finding in done.stdout


def test_the_agent_needs_no_newer_library_than_the_oldest_that_mypy_knows(tmp_path: Path) -> None:
    done = python("-m", "mypy", "--python-version=3.10", f"--cache-dir={tmp_path}", AGENT)
    assert done.returncode == 0, done.stdout + done.stderr


def test_an_older_python_can_read_setup_py() -> None:
    """Otherwise pip would show a SyntaxError instead of the version that rrdns requires."""
    imported = python("-c", SETUP_IMPORTS).stdout.splitlines()
    assert imported
    for file in (ROOT / "setup.py", *imported):
        ast.parse(Path(file).read_text(), str(file), feature_version=(3, 10))
