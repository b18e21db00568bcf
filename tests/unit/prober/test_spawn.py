"""Tests that the checker runs as a separate process, and is gone after `kill`."""

import subprocess
import sys

import pytest
from support.waiting import DEADLINE_SECONDS

START_AND_KILL = """
import os, sys
from rrdns.prober import spawn

checker = getattr(spawn, sys.argv[1])()
with checker.channel:
    os.kill(checker.pid, 0)
    checker.kill()
try:
    os.kill(checker.pid, 0)
except ProcessLookupError:
    print("gone")
# A second `kill` must do nothing, because the PID may belong to another process by now.
checker.kill()
"""


@pytest.mark.parametrize("start", ["spawn_checker", "fork_checker"])
def test_a_checker_that_is_dismissed_is_gone(start) -> None:
    # pytest's process has threads, so it must not fork.
    command = [sys.executable, "-W", "error", "-c", START_AND_KILL, start]
    done = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
    assert (done.returncode, done.stdout, done.stderr) == (0, "gone\n", "")
