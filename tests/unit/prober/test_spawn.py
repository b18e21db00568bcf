"""Tests that the checker runs as a separate process, and is gone after `kill`."""

import os

import pytest

from rrdns.prober.spawn import fork_checker, spawn_checker


@pytest.mark.parametrize("start", [spawn_checker, fork_checker])
def test_a_checker_that_is_dismissed_is_gone(start) -> None:
    checker = start()
    with checker.channel:
        os.kill(checker.pid, 0)
        checker.kill()
    with pytest.raises(ProcessLookupError):
        os.kill(checker.pid, 0)
    # A second `kill` must do nothing, because the PID may belong to another process by now.
    checker.kill()
