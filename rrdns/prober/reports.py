"""The server's end of the channel to the checker.

Normally the event loop reads the reports, because a thread in between would delay each verdict.
While the loop hangs, a watchdog thread reads them, so that failover still works.
"""

import asyncio
import socket
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from rrdns.prober.messages import Channel, Report, Request

# The size of one read from the checker. With a larger size, malloc would call mmap for each read
# (see `process/memory.py`), which is ten times slower.
_READ_BYTES = 64 * 1024
_POLL_SECONDS = 0.5
# The event loop counts as hung after this many watchdog ticks without its heartbeat, which is due
# every second. Count ticks instead of elapsed time, because the process may have been suspended.
_PATIENT_POLLS = 3


class Reports:
    """Receives the checker's reports, across checker restarts. Use from one event loop only.

    - `take` is called on the event loop with each report.
    - `on_lost` is called on the event loop when the checker closes the channel.
    - `waiting` queues the reports that arrive while the event loop hangs.
    - `on_late` is called in a thread when that happens.
    """

    def __init__(
        self,
        take: Callable[[Report], None],
        on_lost: Callable[[], None],
        on_late: Callable[[], None],
    ) -> None:
        self.waiting: deque[Report] = deque()
        self._take = take
        self._on_lost = on_lost
        self._on_late = on_late
        self._channel: Channel | None = None
        self._reader: socket.socket | None = None
        self._reading = threading.Lock()
        self._polls = 0
        self._ended = threading.Event()

    def start(self) -> None:
        """Start the watchdog thread that reads reports while the event loop hangs."""
        loop = asyncio.get_running_loop()
        threading.Thread(target=self._stand_by, args=(loop,), name="checks", daemon=True).start()

    def close(self) -> None:
        """Stop the watchdog thread, and close the channel."""
        self._ended.set()
        self.cut()

    async def connect(self, own: socket.socket) -> None:
        """Start receiving reports from the checker at the other end of this socket."""
        channel = Channel(self.waiting.append, self._lose)
        loop = asyncio.get_running_loop()
        # This fails if no descriptor is free, so do it before there is a connection to undo.
        reader = own.dup()
        try:
            transport, _ = await loop.create_unix_connection(lambda: channel, sock=own)
        except BaseException:
            reader.close()
            raise
        # Use the transport for writing only. Reads go through `_read`, which the watchdog thread
        # can call too.
        transport.pause_reading()
        self._channel, self._reader = channel, reader
        loop.add_reader(self._reader, self._read_on)

    @property
    def is_connected(self) -> bool:
        """Whether a checker process is connected."""
        return self._channel is not None

    def send(self, request: Request) -> None:
        """Send a request to the checker process; do nothing if none is connected."""
        if self._channel is not None:
            self._channel.send(request)

    def cut(self) -> None:
        """Abort the channel without waiting for the checker."""
        if self._channel is not None:
            self._channel.close()

    def note_life(self) -> None:
        """Record a heartbeat of the event loop, which resets the watchdog."""
        self._polls = 0

    def _read_on(self) -> None:
        self.note_life()
        is_open = False
        try:
            is_open = self._read()
        finally:
            if not is_open:
                self.cut()
        self._take_all()

    def _take_all(self) -> None:
        while self.waiting:
            self._take(self.waiting.popleft())

    def _read(self) -> bool:
        """Read the available bytes; return False at EOF. Thread-safe."""
        with self._reading:
            if self._reader is None or self._channel is None:
                return True
            try:
                data = self._reader.recv(_READ_BYTES)
            except BlockingIOError:
                # The event loop and the watchdog thread both read here, and the other one got the
                # data first.
                return True
            except ConnectionError:
                return False
            self._channel.data_received(data)
            return bool(data)

    def _lose(self) -> None:
        with self._reading:
            reader, self._reader, self._channel = self._reader, None, None
        if reader is not None:
            asyncio.get_running_loop().remove_reader(reader)
            reader.close()
        self._on_lost()

    def _stand_by(self, loop: asyncio.AbstractEventLoop) -> None:
        while not self._ended.wait(_POLL_SECONDS):
            self._polls += 1
            if self._polls > _PATIENT_POLLS:
                with suppress(Exception):
                    self._read()
                if self.waiting:
                    self._on_late()
                    # RuntimeError means that the event loop has been closed.
                    with suppress(RuntimeError):
                        loop.call_soon_threadsafe(self._take_all)
