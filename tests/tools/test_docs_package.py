"""The manual's commands install the new package, also while an older one lies beside it.

apt takes the last of several files, and 0.9.0 sorts after 0.10.0. Here it only simulates, with
empty packages and its own state.
"""

import re
import subprocess
from pathlib import Path

import pytest
from support.machines.programs import require_program

from tools.fences import ALL, Fence

INSTALL = re.compile(r"apt-get install (\S+\.deb)")
BLOCKS = [fence for fence in ALL if INSTALL.search(fence.text)]
OLD, NEW = "0.9.0", "0.10.0"
# What deploy/debian/pack appends to the version.
REVISION = "-1+py3.15"


def _run(directory: Path, *command: str) -> str:
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def _build_package(directory: Path, version: str) -> None:
    control = directory / version / "DEBIAN/control"
    control.parent.mkdir(parents=True)
    control.parent.chmod(0o755)
    control.write_text(
        f"Package: rrdns\nVersion: {version}\nArchitecture: all\n"
        "Maintainer: nobody <nobody@example.com>\nDescription: empty\n"
    )
    _run(directory, require_program("dpkg-deb"), "--build", version, ".")


def test_the_guide_and_the_upgrade_show_the_command() -> None:
    assert {block.page.name for block in BLOCKS} >= {"mx-zone.md", "operations.md"}


@pytest.mark.parametrize("block", BLOCKS, ids=str)
def test_the_command_selects_the_new_package(block: Fence, tmp_path: Path) -> None:
    apt = require_program("apt-get")
    for version in (OLD, NEW):
        _build_package(tmp_path, version + REVISION)
    (tmp_path / "status").touch()
    pattern = INSTALL.search(block.text)[1].replace("VERSION", NEW)
    script = f'{apt} --simulate -o Dir="$PWD" -o Dir::State::status="$PWD/status" install {pattern}'
    printed = _run(tmp_path, "sh", "-c", script)
    assert re.findall(r"(?m)^Inst rrdns \((\S+)", printed) == [NEW + REVISION]
