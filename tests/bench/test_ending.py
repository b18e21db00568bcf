"""Terminating the benchmark also stops the programs that it started."""

import subprocess
import sys
from pathlib import Path

import pytest
from support.waiting import wait_until

from bench.measure.ending import run

# A program that kills its child on SIGTERM, and writes the child's exit status to a file.
ORDERLY = """\
import pathlib, subprocess, sys
from bench.measure.ending import end_in_order
end_in_order()
child = subprocess.Popen(["sleep", "60"])
try:
    pathlib.Path(sys.argv[1]).touch()
    child.wait()
finally:
    child.kill()
    pathlib.Path(sys.argv[1]).write_text(str(child.wait()))
"""


def test_a_program_that_takes_too_long_gets_sigterm(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    status, communicate = tmp_path / "status", subprocess.Popen.communicate

    def once_started(process, timeout):
        wait_until(status.exists, 60, "the program has started its child")
        return communicate(process, timeout=timeout)

    monkeypatch.setattr(subprocess.Popen, "communicate", once_started)
    with pytest.raises(subprocess.TimeoutExpired):
        run([sys.executable, "-c", ORDERLY, str(status)], timeout_seconds=0.01)
    assert status.read_text() == "-9"


def test_output_and_errors_come_from_the_program() -> None:
    words = [sys.executable, "-c", "import sys; print('out'); sys.exit('bad')"]
    done = run(words, timeout_seconds=60.0)
    assert (done.returncode, done.stdout, done.stderr) == (1, "out\n", "bad\n")
