"""One SMTP node of the demo: `python -m rrdns.demo.node NAME PORT ADDRESS...`.

The node prints `listening PORT` once it listens on all its addresses, or an error if it cannot. A
PORT of 0 picks a port that is free on all addresses. The node exits when its stdin is closed, so it
never outlives the demo.

Signals simulate failures:

- SIGUSR1 closes the sockets, as if the node had crashed.
- SIGALRM stops the filter: the node sends its banner but defers all mail.
- SIGURG bypasses the filter: the node accepts spam.
- SIGUSR2 repairs all of these failures.
"""

import asyncio
import base64
import os
import signal
import sys
from enum import Enum, auto

ATTEMPTS = 10
REPLIES = {
    "EHLO": "250-{name} greets you\r\n250 HELP\r\n",
    "HELO": "250 {name}\r\n",
    "NOOP": "250 OK\r\n",
    "RSET": "250 OK\r\n",
    "MAIL": "250 OK\r\n",
    "RCPT": "550 this is a demo: no mail is accepted\r\n",
    "DATA": "554 no valid recipients\r\n",
    "QUIT": "221 {name} closes\r\n",
}
# Mail for this local part is scanned and then discarded, as on a real node.
PROBE_RECIPIENT = b"<probe@"
# Postfix's reply when its milter is unavailable.
FILTER_DEAD = "451 4.7.1 Service unavailable - try again later\r\n"
# Substrings of the GTUBE and EICAR test messages; EICAR may be base64-encoded.
SAMPLE_MARKS = (b"GTUBE-STANDARD", b"EICAR-STANDARD", base64.b64encode(b"X5O!P%@AP"))


class FilterState(Enum):
    """The state of a node's simulated spam filter."""

    WORKING = auto()
    DEAD = auto()
    BYPASSED = auto()


class DemoNode:
    """An SMTP server that delivers no mail, on several addresses and one port."""

    def __init__(self, name: str, port: int, addresses: list[str]) -> None:
        self.port = port
        self.name = name
        self.filter = FilterState.WORKING
        self._addresses = addresses
        self._servers: list[asyncio.Server] = []

    async def open(self) -> None:
        """Listen on all addresses; does nothing if already listening. Raises OSError."""
        attempts_left = 1 if self.port else ATTEMPTS
        while not self._servers:
            attempts_left -= 1
            try:
                await self._open_once()
            except OSError:
                if not attempts_left:
                    raise

    async def _open_once(self) -> None:
        port = self.port
        servers: list[asyncio.Server] = []
        try:
            for address in self._addresses:
                server = await asyncio.start_server(self._talk, address, port)
                servers.append(server)
                port = server.sockets[0].getsockname()[1]
        except OSError:
            for server in servers:
                server.close()
            raise
        self.port, self._servers = port, servers

    def close(self) -> None:
        """Stop listening and abort all connections."""
        for server in self._servers:
            server.close()
            server.abort_clients()
        self._servers = []

    async def _talk(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            writer.write(f"220 {self.name} demo ESMTP\r\n".encode())
            has_recipient = False
            while line := await reader.readline():
                verb = line[:4].decode("ascii", "replace").upper()
                reply = REPLIES.get(verb, "502 not in this demo\r\n")
                if verb == "MAIL" and self.filter is FilterState.DEAD:
                    reply = FILTER_DEAD
                elif verb == "RCPT" and PROBE_RECIPIENT in line.lower():
                    reply, has_recipient = "250 OK\r\n", True
                elif verb == "DATA" and has_recipient:
                    writer.write(b"354 end with a dot\r\n")
                    reply = await self._scan_message(reader)
                if verb in ("MAIL", "DATA", "RSET"):
                    has_recipient = False
                writer.write(reply.format(name=self.name).encode())
                if verb == "QUIT":
                    break
        except ConnectionError, ValueError:
            # The peer has reset the connection, or sent an overlong line.
            pass
        finally:
            writer.close()

    async def _scan_message(self, reader: asyncio.StreamReader) -> str:
        """Read a message to its end and return the reply."""
        has_sample = False
        while (line := await reader.readline()) not in (b".\r\n", b""):
            has_sample = has_sample or any(mark in line for mark in SAMPLE_MARKS)
        if self.filter is FilterState.DEAD:
            return FILTER_DEAD
        if has_sample and self.filter is FilterState.WORKING:
            return "554 5.7.1 rejected by the filter\r\n"
        return "250 OK, discarded\r\n"


async def _run(node: DemoNode) -> None:
    loop = asyncio.get_running_loop()
    commands: asyncio.Queue[str | FilterState] = asyncio.Queue()

    def read_stdin() -> None:
        if not os.read(sys.stdin.fileno(), 1024):
            loop.remove_reader(sys.stdin.fileno())
            commands.put_nowait("end")

    # Ctrl-C reaches all processes of the demo. Ignore it here: the parent stops the nodes.
    loop.add_signal_handler(signal.SIGINT, lambda: None)
    loop.add_signal_handler(signal.SIGUSR1, commands.put_nowait, "close")
    loop.add_signal_handler(signal.SIGUSR2, commands.put_nowait, "open")
    loop.add_signal_handler(signal.SIGALRM, commands.put_nowait, FilterState.DEAD)
    loop.add_signal_handler(signal.SIGURG, commands.put_nowait, FilterState.BYPASSED)
    loop.add_reader(sys.stdin.fileno(), read_stdin)
    await node.open()
    sys.stdout.write(f"listening {node.port}\n")
    sys.stdout.flush()
    while (command := await commands.get()) != "end":
        if isinstance(command, FilterState):
            node.filter = command
            continue
        if command == "close":
            node.close()
            continue
        node.filter = FilterState.WORKING
        try:
            await node.open()
        except OSError as error:
            sys.stderr.write(f"node {node.name} stays down: {error.strerror or error}\n")
    node.close()


def main(arguments: list[str]) -> int:
    """Run a node with these command-line arguments; return exit code 1 if it cannot listen."""
    name, port, *addresses = arguments
    try:
        asyncio.run(_run(DemoNode(name, int(port), addresses)))
    except OSError as error:
        sys.stdout.write(f"{error.strerror or error}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
