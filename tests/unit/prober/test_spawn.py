"""A checker is a process of its own, which ends when it is dismissed."""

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
    # Its number may be another process's by now.
    checker.kill()
