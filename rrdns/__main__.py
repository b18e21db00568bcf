"""The program `rrdns`, which is also `python -m rrdns`."""

import os
import signal
import sys


def main() -> None:
    """Prepare the process (standard streams, signals), then run the command line."""
    _open_standard_streams()
    if "serve" in sys.argv:
        # SIGHUP would terminate a server that is still starting, so block the signal until the
        # server is able to reload.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
    from rrdns.cli import main as run
    from rrdns.process.trust_store import use_trust_store

    use_trust_store(os.environ)
    run()


def _open_standard_streams() -> None:
    """Open /dev/null for each standard stream that is closed.

    Otherwise the next file or socket would get that descriptor, and the log would be written to it.
    """
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        if getattr(sys, name) is None:
            os.open(os.devnull, os.O_RDWR)
            setattr(sys, name, os.fdopen(number, "w" if number else "r", closefd=False))


if __name__ == "__main__":
    main()
