"""Runs transfers over TCP, which share the event loop's time message by message.

In a turn of the event loop one message of one transfer is made and written. So a transfer of any
size holds up no answer for longer than that, and many of them run side by side. A transfer stands
still while its client has not read what was written.
"""

import asyncio
import contextlib
import fcntl
import logging
import socket
import struct
import termios
from collections import Counter, deque
from collections.abc import Iterator

_log = logging.getLogger("rrdns.server")

MOST = 256
# BIND takes 50 at a time, as we advise, and may begin the next before the last one has ended here.
MOST_OF_A_CLIENT = 64
_WAITING_OCTETS = 64 * 1024
_SO_BUF_LOCK = 72  # Linux's number, from 5.14 on; Python has no name for it


class _Outgoing:
    """The transfers of one connection, one after another; each makes its messages when asked."""

    def __init__(self, transport: asyncio.Transport, client: bytes) -> None:
        self.transport = transport
        self.client = client
        self.streams: deque[Iterator[bytes]] = deque()
        self.in_line = False
        self.is_last = False
        self._written = 0
        self._taken = 0

    def write(self, message: bytes) -> None:
        self._written += 2 + len(message)
        self.transport.write(len(message).to_bytes(2, "big") + message)

    def is_taking(self) -> bool:
        """Return whether the client has taken anything since this was last asked."""
        # What the client's machine has not acknowledged is in the socket, the rest still here.
        descriptor = self.transport.get_extra_info("socket").fileno()
        unread: int
        (unread,) = struct.unpack("i", fcntl.ioctl(descriptor, termios.TIOCOUTQ, bytes(4)))
        taken = self._written - unread - self.transport.get_write_buffer_size()
        before, self._taken = self._taken, taken
        return taken > before


class Transfers:
    """All answers with more than one message; for one event loop."""

    def __init__(self) -> None:
        self._open: dict[asyncio.Transport, _Outgoing] = {}
        self._clients: Counter[bytes] = Counter()
        self._line: deque[_Outgoing] = deque()
        self._is_awake = False

    def is_busy(self, client: bytes) -> bool:
        """Return whether a client, or all together, have as many transfers as there may be."""
        return self._clients.total() >= MOST or self._clients[client] >= MOST_OF_A_CLIENT

    def begin(self, transport: asyncio.Transport, client: bytes, messages: Iterator[bytes]) -> None:
        """Write messages from the next turn of the event loop on, after those of before."""
        with contextlib.suppress(OSError):
            # For queries the kernel's buffers are small; a long way needs some that grow.
            transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, _SO_BUF_LOCK, 0)
        outgoing = self._open.setdefault(transport, _Outgoing(transport, client))
        outgoing.streams.append(messages)
        self._clients[client] += 1
        self._stand_in_line(outgoing)

    def go_on(self, transport: asyncio.Transport) -> None:
        """Write more, because the client has read the earlier data."""
        if (outgoing := self._open.get(transport)) is not None:
            self._stand_in_line(outgoing)

    def end(self, transport: asyncio.Transport) -> None:
        """Drop the transfers of a closed connection."""
        if (outgoing := self._open.pop(transport, None)) is not None:
            while outgoing.streams:
                self._let_go(outgoing)

    def finish(self, transport: asyncio.Transport) -> bool:
        """Close a connection once its transfers are written; False where there are none."""
        if (outgoing := self._open.get(transport)) is None:
            return False
        outgoing.is_last = True
        return True

    def is_taking(self, transport: asyncio.Transport) -> bool:
        """Return whether a client has read on in its transfer since this was last asked."""
        outgoing = self._open.get(transport)
        return outgoing is not None and outgoing.is_taking()

    def _stand_in_line(self, outgoing: _Outgoing) -> None:
        if not outgoing.in_line:
            outgoing.in_line = True
            self._line.append(outgoing)
        if not self._is_awake:
            self._is_awake = True
            asyncio.get_running_loop().call_soon(self._turn)

    def _turn(self) -> None:
        self._is_awake = False
        outgoing = self._line.popleft()
        outgoing.in_line = False
        self._send(outgoing)
        if self._line:
            self._stand_in_line(self._line[0])

    def _send(self, outgoing: _Outgoing) -> None:
        transport = outgoing.transport
        # With more than this unread the event loop calls `go_on` when there is room again.
        has_space = transport.get_write_buffer_size() <= _WAITING_OCTETS
        if not outgoing.streams or transport.is_closing() or not has_space:
            return
        try:
            message = next(outgoing.streams[0], None)
        except Exception:
            _log.exception("event=transfer_failed a transfer broke off, please report it")
            transport.abort()
            return
        if message is not None:
            outgoing.write(message)
        else:
            self._let_go(outgoing)
            if not outgoing.streams:
                del self._open[transport]
                if outgoing.is_last:
                    transport.close()
                return
        self._stand_in_line(outgoing)

    def _let_go(self, outgoing: _Outgoing) -> None:
        # A stream that is let go of before its end takes note of that.
        outgoing.streams.popleft()
        self._clients[outgoing.client] -= 1
        if not self._clients[outgoing.client]:
            del self._clients[outgoing.client]
