"""The version of a build between releases names its commit, wherever the source comes from."""

import subprocess
import sys
from pathlib import Path

import pytest
from support.machines.programs import require_program
from support.waiting import DEADLINE_SECONDS

from rrdns import __version__
from rrdns.process.version import version


def git(root: Path, *words: str) -> str:
    person = ("-c", "user.name=Ann", "-c", "user.email=ann@example.com")
    command = [require_program("git"), *person, "-C", str(root), *words]
    return subprocess.run(
        command, capture_output=True, text=True, check=True, timeout=DEADLINE_SECONDS
    ).stdout.strip()


def commit(root: Path, release: str, text: str = "") -> str:
    """Commit an `__init__.py` with this version, and return the commit's short hash."""
    package = root / "rrdns"
    package.mkdir(exist_ok=True)
    (package / "__init__.py").write_text(f'__version__ = "{release}"\n{text}')
    git(root, "add", ".")
    git(root, "commit", "--quiet", "--message=One more")
    return git(root, "rev-parse", "HEAD")[:7]


@pytest.fixture
def root(tmp_path: Path) -> Path:
    require_program("git")
    source = tmp_path / "source"
    source.mkdir()
    git(source, "init", "--quiet")
    commit(source, "0.1.0")
    return source


def test_a_release_is_its_number_and_a_later_build_names_its_commit(root: Path) -> None:
    commit(root, "0.2.0")
    assert version(root, "0.2.0") == "0.2.0"
    commit(root, "0.2.0", "# first")
    second = commit(root, "0.2.0", "# second")
    assert version(root, "0.2.0") == f"0.2.0+2.g{second}"


def test_without_git_or_its_history_the_commit_is_named(
    root: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    head = commit(root, "0.2.0")
    git(tmp_path, "clone", "--quiet", "--depth=1", root.as_uri(), "shallow")
    assert version(tmp_path / "shallow", "0.2.0") == f"0.2.0+g{head}"

    monkeypatch.setenv("PATH", str(tmp_path))
    assert version(root, "0.2.0") == f"0.2.0+g{head}"
    monkeypatch.undo()
    git(root, "pack-refs", "--all")
    monkeypatch.setenv("PATH", str(tmp_path))
    assert version(root, "0.2.0") == f"0.2.0+g{head}"
    monkeypatch.undo()
    git(root, "checkout", "--quiet", "--detach")
    monkeypatch.setenv("PATH", str(tmp_path))
    assert version(root, "0.2.0") == f"0.2.0+g{head}"
    (root / ".git" / "HEAD").unlink()
    assert version(root, "0.2.0") == "0.2.0"


def test_an_archive_of_the_source_names_its_commit(tmp_path: Path) -> None:
    source = Path(__file__).parents[2]
    if not (source / ".git").exists():
        pytest.skip("this is not a clone")
    archive = git(source, "archive", "--format=tar", f"--output={tmp_path}/source.tar", "HEAD")
    assert archive == ""
    subprocess.run(["tar", "--extract", "--file=source.tar"], cwd=tmp_path, check=True)
    script = "from rrdns.process.version import *; print(version(Path()))"
    command = [sys.executable, "-c", script]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stdout == f"{__version__}+g{git(source, 'rev-parse', 'HEAD')[:7]}\n"
