"""`make fuzz-native`: runs the C server loops under ThreadSanitizer, for SECONDS.

The UDP and TCP loops answer queries while another thread publishes tables, sets rate limits, reads
counters, answers queries that have no precompiled answer, and closes connections. This runs in a
subprocess that preloads the sanitizer runtime.
"""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

from support.waiting import DEADLINE_SECONDS

from fuzz.native import ROOT, build, runtime

_DIRECTORY = ROOT / "build" / "fuzz-threads"
_FLAGS = "-O1 -g1 -fno-omit-frame-pointer -fsanitize=thread"
_RUNTIME = "libtsan.so"
_NAMES = ("rrdns.executor._native", "rrdns.server._loop", "rrdns.server._tcp")
# An accepted data race: the loops share the rate-limiting counters without a lock, so a reply may
# go uncounted if two loops update one counter at once (docs/architecture.md).
_ACCEPTED = "race:limit_reply\n"


def _look(seconds: float, directory: Path) -> None:
    """Run the stress test in the current process, with the extensions built in `directory`."""
    import rrdns.executor
    import rrdns.server

    for package in (rrdns.executor, rrdns.server):
        package.__path__.insert(0, str(directory / package.__name__.replace(".", "/")))
    from fuzz.threads_target import stir
    from rrdns.server import _tcp

    assert directory in Path(_tcp.__file__ or "").parents
    sys.stdout.write(f"{asyncio.run(stir(seconds))} changes beside busy threads: no race\n")


def main() -> None:
    """Run the stress test for the number of seconds given on the command line."""
    seconds = float(sys.argv[1])
    if len(sys.argv) > 2:
        _look(seconds, Path(sys.argv[2]))
        return
    directory = build(_DIRECTORY, _FLAGS, _RUNTIME, _NAMES)
    accepted = directory / "accepted"
    accepted.write_text(_ACCEPTED)
    words = {
        "LD_PRELOAD": str(runtime(_RUNTIME)),
        "TSAN_OPTIONS": f"exitcode=66 suppressions='{accepted}'",
        "PYTHONPATH": os.pathsep.join((str(ROOT), str(ROOT / "tests"))),
    }
    # ThreadSanitizer needs a fixed memory layout, so turn off address randomization.
    command = ["setarch", "--addr-no-randomize", sys.executable, "-m", "fuzz.threads"]
    sys.exit(
        subprocess.run(
            [*command, str(seconds), str(directory)],
            env={**os.environ, **words},
            check=False,
            timeout=2 * seconds + DEADLINE_SECONDS,
        ).returncode
    )


if __name__ == "__main__":
    main()
