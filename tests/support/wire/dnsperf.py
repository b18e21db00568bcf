"""Runs dnsperf during a test: a steady query load whose start the test can wait for."""

from pathlib import Path

from support.machines.programs import require_program

_SOCKETS = 100


def dnsperf(
    port: int, queries: Path, *, seconds: int, rate: int, timeout_seconds: int
) -> list[str]:
    """Return a dnsperf command line for 127.0.0.1, with line-buffered output.

    Otherwise its output would reach a file only at the end.
    """
    words = [require_program("stdbuf"), "-oL", require_program("dnsperf")]
    words += ["-s", "127.0.0.1", "-p", str(port), "-d", str(queries)]
    # Allow all queries to be outstanding at once, so that a server pause does not slow dnsperf
    # down. The burst of replies after a pause must fit in dnsperf's socket buffers.
    words += ["-q", str(min(65_000, rate * seconds)), "-c", str(_SOCKETS)]
    return [*words, "-t", str(timeout_seconds), "-l", str(seconds), "-Q", str(rate)]
