"""Runs SMTP servers (`programs/smtp.c`) as targets for health checks, one process each."""

import signal
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

ANY_ADDRESS = "0.0.0.0"
_RECORD = struct.Struct("=QI?")


class Session(NamedTuple):
    """A finished connection: its end in monotonic time, and the node's address as an integer."""

    ended: float
    address: int
    sent_mail: bool


@dataclass(slots=True)
class Peer:
    """A running SMTP server; `log` is the file in which it records connections, if any."""

    process: subprocess.Popen[bytes]
    log: Path | None

    def refuse(self) -> None:
        """Greet with 421 from now on."""
        self.process.send_signal(signal.SIGUSR1)

    def defer_mail(self) -> None:
        """Reply to MAIL FROM with 451 from now on."""
        self.process.send_signal(signal.SIGHUP)

    def reject_messages(self) -> None:
        """Reject every message with 554 from now on, not only the test messages."""
        self.process.send_signal(signal.SIGALRM)

    def accept(self) -> None:
        """Greet with 220 and accept mail again."""
        self.process.send_signal(signal.SIGUSR2)

    def freeze(self) -> None:
        """Stop the process, like a hung server: the kernel still accepts connections for it."""
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        """Let the process continue."""
        self.process.send_signal(signal.SIGCONT)

    def sessions(self) -> list[Session]:
        """Return the sessions that the server has logged."""
        return [] if self.log is None else read_log(self.log.read_bytes())


def read_log(data: bytes) -> list[Session]:
    """Parse a log, of which the last record may be incomplete."""
    whole = len(data) - len(data) % _RECORD.size
    return [Session(at / 1e9, *rest) for at, *rest in _RECORD.iter_unpack(data[:whole])]


@contextmanager
def serving(
    program: Path, port: int, address: str = ANY_ADDRESS, log: Path | None = None
) -> Iterator[Peer]:
    """Run an SMTP server while the block runs; raises RuntimeError if it cannot listen."""
    peer = start(program, port, address, log)
    try:
        yield peer
    finally:
        stop(peer)


def start(program: Path, port: int, address: str = ANY_ADDRESS, log: Path | None = None) -> Peer:
    """Start an SMTP server and wait until it listens; it exits when this process does."""
    words = [str(program), str(port), address] + ([] if log is None else [str(log)])
    process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert process.stdout is not None
    if process.stdout.readline() != b"listening\n":
        process.wait()
        raise RuntimeError(f"no SMTP server on {address}:{port}")
    return Peer(process, log)


def stop(peer: Peer) -> None:
    """Kill an SMTP server, even if it is frozen."""
    peer.process.kill()
    peer.process.wait()
    for pipe in (peer.process.stdin, peer.process.stdout):
        if pipe is not None:
            pipe.close()
