"""Starts the process that checks the nodes."""

import gc
import os
import signal
import socket
import sys
import traceback
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from rrdns.process.signals import SERVER_SIGNALS, blocking_signals

_CHANNEL = 3


@dataclass(slots=True, eq=False)
class CheckerProcess:
    """A checker's process, and the server's end of the channel to it."""

    pid: int
    channel: socket.socket
    is_gone: bool = False

    def kill(self) -> None:
        """Kill the process and wait for its end; to be called in a thread."""
        # Kill only once: after waitpid, the PID may belong to another process.
        if not self.is_gone:
            self.is_gone = True
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)


def fork_checker() -> CheckerProcess:
    """Start the first checker as a fork, which shares the modules that both processes need.

    Call only while this process has a single thread. Raises OSError.
    """
    from rrdns.prober.checker import run

    gc.freeze()
    ours, theirs = socket.socketpair()
    with blocking_signals():
        if pid := os.fork():
            theirs.close()
            return CheckerProcess(pid, ours)
        try:
            ours.close()
            channel = theirs.detach()
            # Close inherited descriptors, such as systemd's sockets. A chroot may have no /proc.
            for file in Path("/proc/self/fd").glob("*"):
                if int(file.name) not in (0, 1, 2, channel):
                    with suppress(OSError):
                        os.close(int(file.name))
            gc.enable()
            run(channel)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(0)


def spawn_checker() -> CheckerProcess:
    """Start a new checker process, without waiting for it to be ready. Raises OSError."""
    ours, theirs = socket.socketpair()
    with theirs:
        pid = os.posix_spawn(
            sys.executable,
            [sys.executable, "-P", "-m", "rrdns.prober.checker", str(_CHANNEL)],
            os.environ,
            file_actions=[(os.POSIX_SPAWN_DUP2, theirs.fileno(), _CHANNEL)],
            # Block these signals until the checker ignores them, or Ctrl-C would interrupt its
            # imports.
            setsigmask=SERVER_SIGNALS,
        )
    return CheckerProcess(pid, ours)
