"""The server's child processes neither outlive a failed start nor print tracebacks of their own."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.servers.forking import forked

# Runs the server with a health-check process that is delayed until the server has exited, as on a
# busy machine. That process would then fail.
SERVE_WITH_A_LATE_CHECKER = """\
import os, rrdns.prober.checker
from rrdns.__main__ import main

def run(channel):
    os.read(channel, 1)
    raise ConnectionError("the server is gone")

rrdns.prober.checker.run = run
main()
"""
INTERRUPT_A_STARTING_CHECKER = """\
import os, signal, sys
from rrdns.prober import spawn

os.register_at_fork(after_in_child=lambda: os.kill(os.getpid(), signal.SIGINT))
checker = getattr(spawn, sys.argv[1])()
os.kill(checker.pid, signal.SIGINT)
assert checker.channel.recv(1), "the checker ended without a report"
checker.kill()
"""
DIE_DURING_LONG_WORK = """\
import os
from rrdns.process.worker_process import WorkerProcess

kill_and_wait = f'''
import os, time
os.kill({os.getpid()}, 9)
while os.getppid() == {os.getpid()}:
    time.sleep(0.01)
'''
WorkerProcess().call(exec, kill_and_wait)
"""


def run(script: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run a script, and read its output until its children have ended too."""
    command = [sys.executable, "-c", script, *arguments]
    reader, writer = os.pipe()
    with os.fdopen(reader) as errors:
        with os.fdopen(writer, "w") as pipe:
            process = forked(command, pipe, pipe)
        printed = errors.read()
    return subprocess.CompletedProcess(command, process.wait(100), None, printed)


@pytest.mark.parametrize("text", [None, "nodes: ["], ids=["missing", "broken"])
def test_a_failed_start_prints_only_its_own_message(tmp_path: Path, text: str | None) -> None:
    path = tmp_path / "rrdns.yaml"
    if text is not None:
        path.write_text(text)
    done = run(SERVE_WITH_A_LATE_CHECKER, "-c", str(path), "serve", "--strict")
    assert done.returncode != 0
    assert str(path) in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize("start", ["fork_checker", "spawn_checker"])
def test_ctrl_c_does_not_interrupt_a_starting_checker(start: str) -> None:
    done = run(INTERRUPT_A_STARTING_CHECKER, start)
    assert (done.returncode, done.stderr) == (0, "")


def test_the_process_for_long_work_ends_quietly_if_the_server_dies() -> None:
    done = run(DIE_DURING_LONG_WORK)
    assert (done.returncode, done.stderr) == (-9, "")
