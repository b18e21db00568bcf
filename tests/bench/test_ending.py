"""Terminating the benchmark also stops the programs that it started."""

import subprocess
import sys
from pathlib import Path

import pytest

from bench.measure.ending import run

# A program that kills its child on SIGTERM, and writes the child's exit status to a file.
ORDERLY = """\
import pathlib, subprocess, sys
from bench.measure.ending import end_in_order
end_in_order()
child = subprocess.Popen(["sleep", "60"])
try:
    child.wait()
finally:
    child.kill()
    pathlib.Path(sys.argv[1]).write_text(str(child.wait()))
"""


def test_a_program_that_takes_too_long_gets_sigterm(tmp_path: Path) -> None:
    told = tmp_path / "told"
    with pytest.raises(subprocess.TimeoutExpired):
        run([sys.executable, "-c", ORDERLY, str(told)], timeout_seconds=3.0)
    assert told.read_text() == "-9"


def test_output_and_errors_come_from_the_program() -> None:
    words = [sys.executable, "-c", "import sys; print('out'); sys.exit('bad')"]
    done = run(words, timeout_seconds=60.0)
    assert (done.returncode, done.stdout, done.stderr) == (1, "out\n", "bad\n")
