"""Makes sure that terminating the benchmark also stops the servers that it started."""

import signal
import subprocess
import sys

_END_SECONDS = 30.0


def end_in_order() -> None:
    """Turn SIGTERM and SIGHUP into SystemExit, so that cleanup code stops child processes."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(1))


def run(words: list[str], timeout_seconds: float) -> subprocess.CompletedProcess[str]:
    """Run a program; on a timeout or interruption, send SIGTERM first so that it can clean up.

    Raises subprocess.TimeoutExpired.
    """
    with subprocess.Popen(
        words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        try:
            output, errors = process.communicate(timeout=timeout_seconds)
        except BaseException:
            process.terminate()
            try:
                process.communicate(timeout=_END_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
            raise
    return subprocess.CompletedProcess(words, process.returncode, output, errors)
