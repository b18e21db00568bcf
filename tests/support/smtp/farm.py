"""Many small SMTP servers, one process each, that can be killed, paused or made to refuse mail.

`python -m support.smtp.farm PLACE...` runs the servers; `Farm` controls them from a test.
"""

import asyncio
import ctypes
import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from support.waiting import DEADLINE_SECONDS, read_line

_PR_SET_PDEATHSIG = 1


class Farm:
    """Controls SMTP servers, each in its own process, by their listening addresses ("places").

    A place is ADDRESS:PORT, or several of those joined by commas for one process.
    """

    def __init__(self, places: Sequence[str], prefix: Sequence[str]) -> None:
        self.pids: dict[str, int] = {}
        self.process = subprocess.Popen(
            [*prefix, sys.executable, "-m", "support.smtp.farm", *places],
            cwd=Path(__file__).parents[2],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            bufsize=1,
        )
        try:
            for _ in places:
                self._learn()
        except BaseException:
            self.close()
            raise

    def _learn(self) -> None:
        assert self.process.stdout is not None
        place, pid = read_line(self.process.stdout).split()
        self.pids[place] = int(pid)

    def send(self, place: str, number: signal.Signals) -> None:
        """Signal one SMTP server; SIGUSR1 makes it refuse clients, and SIGUSR2 undoes that."""
        os.kill(self.pids[place], number)

    def start_again(self, place: str) -> None:
        """Restart an SMTP server that was killed, and wait until it listens."""
        assert self.process.stdin is not None
        self.process.stdin.write(f"{place}\n")
        self._learn()

    def close(self) -> None:
        """Kill the parent process, and with it all SMTP servers."""
        self.process.kill()
        self.process.communicate(timeout=DEADLINE_SECONDS)


@contextmanager
def farm(places: Sequence[str], prefix: Sequence[str] = ()) -> Iterator[Farm]:
    """Run SMTP servers on all places while the block runs."""
    made = Farm(places, prefix)
    try:
        yield made
    finally:
        made.close()


# --- the server processes, when this file runs as a script ----------------------------------------


class _Busy(asyncio.Protocol):
    """Turns every client away."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        transport.write(b"421 node.test Service not available\r\n")
        transport.close()


async def _serve(place: str) -> None:
    from aiosmtpd.handlers import Sink
    from aiosmtpd.smtp import SMTP

    loop = asyncio.get_running_loop()
    busy = False

    def be(now: bool) -> None:
        nonlocal busy
        busy = now

    def protocol() -> asyncio.BaseProtocol:
        return _Busy() if busy else SMTP(Sink(), hostname="node.test", loop=loop)

    loop.add_signal_handler(signal.SIGUSR1, be, True)
    loop.add_signal_handler(signal.SIGUSR2, be, False)
    for one in place.split(","):
        address, port = one.rsplit(":", 1)
        await loop.create_server(protocol, address, int(port))
    # Write the line in one call, because all server processes share the pipe.
    os.write(sys.stdout.fileno(), f"{place} {os.getpid()}\n".encode())
    await loop.create_future()


def _fork(place: str) -> None:
    farm = os.getpid()
    if os.fork() == 0:
        # Have the kernel kill this server when its parent dies, however the test ends.
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
        if os.getppid() == farm:
            asyncio.run(_serve(place))
        os._exit(0)


def main(places: list[str]) -> None:
    """Serve until killed; an ADDRESS:PORT line on stdin restarts that server."""
    # Import aiosmtpd once, before forking the servers.
    import aiosmtpd.smtp  # noqa: F401

    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # Reap exited servers automatically.
    for place in places:
        _fork(place)
    for line in sys.stdin:
        _fork(line.strip())


if __name__ == "__main__":
    main(sys.argv[1:])
