"""Tests, in a child process, that shutdown ends in time even if something hangs."""

import subprocess
import sys

HANGS = """
import logging, threading
from rrdns.process.shutdown import ending_in_time
logging.basicConfig(format="%(message)s")
with ending_in_time(0.05) as end_soon:
    end_soon()
with ending_in_time(0.05) as end_soon:
    end_soon()
    end_soon()
    threading.Event().wait()
"""


def test_a_block_that_hangs_ends_the_process() -> None:
    done = subprocess.run(
        [sys.executable, "-c", HANGS], capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode == 0
    assert done.stderr == "event=stop_forced: exiting without waiting for a hung task\n"
