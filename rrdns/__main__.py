"""The program `rrdns`, which is also `python -m rrdns`."""

import os
import signal
import sys


def main() -> None:
    """Run the command line."""
    _open_standard_streams()
    if "serve" in sys.argv:
        # It would end a server that still loads. So it waits until the server can reload.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
    if {"probe", "tlsa"} & set(sys.argv):
        # OpenSSL reads it once, when something first needs it.
        from rrdns.prober.spawn import prepare_handshakes

        prepare_handshakes(os.environ)
    from rrdns.cli import main as run

    run()


def _open_standard_streams() -> None:
    """Open /dev/null for each standard stream that is closed.

    Otherwise the next file or socket gets its number, and the log is written into that.
    """
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        if getattr(sys, name) is None:
            os.open(os.devnull, os.O_RDWR)
            setattr(sys, name, os.fdopen(number, "w" if number else "r", closefd=False))


if __name__ == "__main__":
    main()
