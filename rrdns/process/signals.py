"""Receives signals in a dedicated thread, because the event loop may hang.

asyncio handles signals on the event loop, so a server whose loop hangs would ignore SIGTERM.
"""

import asyncio
import signal
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress

_READ_BYTES = 64
# The signals that stop or reload the server.
SERVER_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


def ignore_signals() -> None:
    """Ignore the stop and reload signals in a child process: its whole group may get them."""
    for number in SERVER_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, SERVER_SIGNALS)


@contextmanager
def blocking_signals() -> Iterator[None]:
    """Block the stop and reload signals in this thread while it starts a child process.

    The child inherits the mask, so Ctrl-C cannot interrupt it before it calls `ignore_signals`.
    """
    previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, SERVER_SIGNALS)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)


@contextmanager
def acting_on_signals(
    actions: Mapping[signal.Signals, Callable[[], object]], hear: Callable[[int], object]
) -> Iterator[None]:
    """On each signal, call `hear` in a listener thread, then run its action on this event loop.

    A signal is skipped if other code has since replaced its handler. Use this in the main thread.
    """
    loop = asyncio.get_running_loop()
    ours, theirs = socket.socketpair()
    theirs.setblocking(False)

    def listen() -> None:
        # Block signals here: this thread reads their numbers from the wakeup socket.
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        with ours:
            while numbers := ours.recv(_READ_BYTES):
                for number in numbers:
                    if signal.getsignal(number) is _note:
                        hear(number)
                        # RuntimeError means that the event loop has been closed.
                        with suppress(RuntimeError):
                            loop.call_soon_threadsafe(actions[signal.Signals(number)])

    threading.Thread(target=listen, name="signals", daemon=True).start()
    before = {number: signal.signal(number, _note) for number in actions}
    wakeup = signal.set_wakeup_fd(theirs.fileno(), warn_on_full_buffer=False)
    try:
        yield
    finally:
        signal.set_wakeup_fd(wakeup)
        for number, handler in before.items():
            signal.signal(number, handler)
        theirs.close()


def _note(_number: int, _frame: object) -> None:
    """Do nothing; Python writes a signal to the wakeup socket only if it has a handler."""
