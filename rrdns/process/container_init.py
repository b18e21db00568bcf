"""Does the work of init when rrdns is process 1 of a container.

Process 1 inherits every orphan, such as the background job of an alert command, and must reap it.
The server cannot do that itself: it would take the exit statuses that asyncio is waiting for.
"""

import os
import signal
from typing import NoReturn

_FORWARDED = frozenset({
    signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2,
})  # fmt: skip
_AWAITED = _FORWARDED | {signal.SIGCHLD}
# Signals from the terminal, such as Ctrl-C, have this si_code. They are not forwarded, because the
# server also receives them directly.
_SI_KERNEL = 0x80


def continue_below_init() -> None:
    """As process 1, fork and return only in the child; call this before any thread exists."""
    if os.getpid() != 1:
        return
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, _AWAITED)
    if server := os.fork():
        _supervise(server)
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    # Podman addresses systemd's sockets and watchdog to process 1. Put this child's PID into the
    # variables, so that the server uses them.
    for name in ("LISTEN_PID", "WATCHDOG_PID"):
        if os.environ.get(name) == "1":
            os.environ[name] = str(os.getpid())


def _supervise(server: int) -> NoReturn:
    """Forward signals to the server and reap children; exit with the server's status."""
    while True:
        received = signal.sigwaitinfo(_AWAITED)
        if received.si_signo != signal.SIGCHLD:
            if received.si_code != _SI_KERNEL:
                os.kill(server, received.si_signo)
            continue
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            if child[0] == server:
                code = os.waitstatus_to_exitcode(child[1])
                os._exit(code if code >= 0 else 128 - code)
