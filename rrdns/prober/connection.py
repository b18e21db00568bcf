"""One TCP connection of a probe: callbacks on an event loop, always with a deadline.

asyncio streams and transports would cost several times the CPU, and thousands of targets may share
one core with the DNS server. This module knows nothing about SMTP.
"""

import asyncio
import errno
import os
import socket
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Final

from rrdns.model.targets import Target
from rrdns.prober.local_firewall import is_held_back, keep_errors, refusal
from rrdns.smtp.proxy_protocol import End

_READ_BYTES: Final = 16 * 1024
_IN_PROGRESS: Final = frozenset({errno.EINPROGRESS, errno.EINTR})
# Makes Linux choose the source port at connect() instead of bind(), so that connections to
# different targets can share a port and the ports do not run out.
_IP_BIND_ADDRESS_NO_PORT: Final = 24


class Link:
    """A connection to a target; its owner calls `open` once, awaits `ended`, and calls `close`.

    Use from one event loop only.

    - `on_connected` is called once, when the connection is established.
    - `on_data` is called with the received bytes, or with b"" at EOF.
    - `ended` raises TimeoutError at the deadline, and OSError for a network error. The errno is
      ECOMM if the packets never left this machine. It also raises any exception from a callback.
    """

    def __init__(
        self, target: Target, on_connected: Callable[[], None], on_data: Callable[[bytes], None]
    ) -> None:
        self._loop = asyncio.get_running_loop()
        self._target = target
        self._on_connected = on_connected
        self._on_data = on_data
        self._ended: asyncio.Future[None] = self._loop.create_future()
        self._error: BaseException | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._deadline = float("inf")
        self._unsent = b""
        self._socket: socket.socket | None = None
        # Register the descriptor, not the socket: asyncio would format the socket's repr() each
        # time, which is slow.
        self._fd = -1
        self._reading = self._writing = False
        self._computing: asyncio.Future[Any] | None = None

    def open(self) -> None:
        """Start to connect; raises OSError."""
        target = self._target
        family = socket.AF_INET6 if ":" in target.probed else socket.AF_INET
        sock = self._socket = socket.socket(family, socket.SOCK_STREAM)
        sock.setblocking(False)
        self._bind(sock)
        if family == socket.AF_INET6:
            keep_errors(sock, keep=True)
        error = sock.connect_ex((target.probed, target.settings.port))
        if error and error not in _IN_PROGRESS:
            raise _os_error(error)
        self._fd = sock.fileno()
        self._wait_to_write(self._connected)

    async def ended(self) -> None:
        """Wait until `close` is called, or raise the error that ended the connection.

        Also waits for a running `compute` call to finish.
        """
        await self._ended
        if self._computing is not None:
            await asyncio.wait([self._computing])
        if self._error is not None:
            try:
                raise self._error
            finally:
                # Break the reference cycle: the exception's traceback refers to this object.
                self._error = None

    def close(self) -> None:
        """Close at once and drop unsent data."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._socket is not None:
            self._stop_writing()
            self._stop_reading()
            self._socket.close()
            self._socket = None
        self._end(None)
        # Drop the callbacks, which refer back to this connection, so that no reference cycle is
        # left for the garbage collector.
        self._on_connected = self._on_data = _nothing

    @property
    def own_end(self) -> End:
        """The local address (without an IPv6 zone index) and port of the connection."""
        assert self._socket is not None  # noqa: S101 - asked for only while connected
        address, port = self._socket.getsockname()[:2]
        return End(str(address).partition("%")[0], port)

    def set_deadline(self, at: float) -> None:
        """Set or move the time, on the event loop's clock, at which the connection times out."""
        self._deadline = at
        if self._timer is not None:
            if self._timer.when() <= at:
                return
            self._timer.cancel()
        self._timer = self._loop.call_at(at, self._on_timer)

    def send(self, data: bytes) -> None:
        """Write data; what the kernel does not accept now is sent later."""
        assert self._socket is not None  # noqa: S101 - called only while connected
        if self._unsent:
            self._unsent += data
            return
        sent = _send(self._socket, data)
        if sent < len(data):
            self._unsent = data[sent:]
            self._wait_to_write(self._send_more)

    def compute[T](self, work: Callable[[], T], then: Callable[[T], None]) -> None:
        """Run `work` in a thread, and pass its result to `then`; reading pauses meanwhile.

        This is for work whose CPU cost the peer controls, such as a TLS handshake.
        """
        self._stop_reading()
        self._computing = future = self._loop.run_in_executor(None, work)
        future.add_done_callback(partial(self._computed, then))

    def _computed[T](self, then: Callable[[T], None], future: asyncio.Future[T]) -> None:
        self._computing = None
        if not self._ended.done():
            self._guard(lambda _: then(future.result()))
            self._guard(self._read_on)

    def _bind(self, sock: socket.socket) -> None:
        settings = self._target.settings
        v6 = sock.family == socket.AF_INET6
        source = settings.source_ipv6 if v6 else settings.source_ipv4
        if source is None:
            return
        if sys.platform == "linux":
            with suppress(OSError):
                sock.setsockopt(socket.IPPROTO_IP, _IP_BIND_ADDRESS_NO_PORT, 1)
        sock.bind((source, 0))

    def _wait_to_write(self, callback: Callable[[socket.socket], None]) -> None:
        self._writing = True
        self._loop.add_writer(self._fd, self._guard, callback)

    def _stop_writing(self) -> None:
        if self._writing:
            self._writing = False
            self._loop.remove_writer(self._fd)

    def _guard(self, callback: Callable[[socket.socket], None]) -> None:
        if self._socket is None:
            return
        try:
            callback(self._socket)
        except Exception as error:
            self._end(error)

    def _connected(self, sock: socket.socket) -> None:
        self._stop_writing()
        if error := sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            peer = self._target.probed, self._target.settings.port
            raise refusal(sock, error, peer, self._bind)
        if ":" in self._target.probed:
            keep_errors(sock, keep=False)
        self._on_connected()
        self._guard(self._read_on)

    def _read_on(self, _: socket.socket) -> None:
        self._reading = True
        self._loop.add_reader(self._fd, self._guard, self._readable)

    def _stop_reading(self) -> None:
        if self._reading:
            self._reading = False
            self._loop.remove_reader(self._fd)

    def _readable(self, sock: socket.socket) -> None:
        try:
            data = sock.recv(_READ_BYTES)
        except BlockingIOError, InterruptedError:
            return
        self._on_data(data)

    def _send_more(self, sock: socket.socket) -> None:
        self._unsent = self._unsent[_send(sock, self._unsent) :]
        if not self._unsent:
            self._stop_writing()

    def _on_timer(self) -> None:
        self._timer = None
        if self._loop.time() < self._deadline:
            self.set_deadline(self._deadline)
        else:
            # The waiting task wakes in the next loop iteration, after all other pending events.
            self._end(self._silence())

    def _end(self, error: Exception | None) -> None:
        if not self._ended.done():
            self._error = error
            self._ended.set_result(None)

    def _silence(self) -> OSError:
        if self._socket is not None and is_held_back(self._socket):
            return OSError(errno.ECOMM, "this machine's own firewall or queue drops the packets")
        return TimeoutError()


def _send(sock: socket.socket, data: bytes) -> int:
    try:
        return sock.send(data)
    except BlockingIOError, InterruptedError:
        return 0


def _os_error(number: int) -> OSError:
    return OSError(number, os.strerror(number))


def _nothing(*_: object) -> None:
    pass
