"""Tests the error messages for configured commands that fail to start or exit abnormally."""

import subprocess
from pathlib import Path

import pytest

from rrdns.process.programs import how_ended, why_not_started


@pytest.mark.parametrize(
    ("script", "why"),
    [
        (b"echo\n", "its first line must name an interpreter, such as #!/bin/sh"),
        (
            b"#!/bin/sh\r\n",
            "it has Windows line endings (CRLF): save it with Unix line endings (LF)",
        ),
        (b"#!/nowhere/sh\n", "the interpreter in its first line does not exist"),
        (None, "No such file or directory"),
    ],
)
def test_a_program_that_does_not_start(tmp_path: Path, script: bytes | None, why: str) -> None:
    program = tmp_path / "tell"
    if script is not None:
        program.write_bytes(script)
        program.chmod(0o755)
    with pytest.raises(OSError, match="tell") as error:
        subprocess.run([program], check=True)
    assert why_not_started([str(program)], error.value) == why


def test_errors_without_an_errno() -> None:
    assert why_not_started(["a\0b"], ValueError("embedded null byte")) == "embedded null byte"


def test_how_a_program_ended() -> None:
    assert (how_ended(3), how_ended(-9)) == ("exited with status 3", "was ended by SIGKILL")
