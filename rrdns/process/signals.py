"""Hears signals in a thread of its own, because the event loop may hang.

asyncio hears them on the event loop, so a server whose loop hangs would ignore SIGTERM.
"""

import asyncio
import signal
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress

_READ_OCTETS = 64
# What ends a server, or has it reload.
SERVER_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


def ignore_signals() -> None:
    """Ignore the signals to end and to reload, which all processes of a service may get."""
    for number in SERVER_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, SERVER_SIGNALS)


@contextmanager
def blocking_signals() -> Iterator[None]:
    """Block those signals in this thread while it starts a child process.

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
    """Call `hear` with each signal's number in a thread, and then its action on this event loop.

    A signal for which somebody sets another handler is no longer acted on. To be used in the main
    thread.
    """
    loop = asyncio.get_running_loop()
    ours, theirs = socket.socketpair()
    theirs.setblocking(False)

    def listen() -> None:
        # This thread need not be interrupted: it reads what Python's handler writes.
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        with ours:
            while numbers := ours.recv(_READ_OCTETS):
                for number in numbers:
                    if signal.getsignal(number) is _note:
                        hear(number)
                        with suppress(RuntimeError):  # the loop has been closed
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
    """Do nothing: without a handler in Python, the thread would not hear of the signal."""
