"""Settings for the memory allocator and for the garbage collector."""

import ctypes
import gc
import time
from collections.abc import Iterator
from contextlib import contextmanager

# The mallopt(3) parameter number, from glibc's malloc.h.
_M_MMAP_THRESHOLD = -3
_LARGE_BYTES = 256 * 1024
_TIMES_BETWEEN = 32
# The minimum pause after a full garbage collection, as a multiple of its duration.
_REST_FACTOR = 1000


def give_back_large_blocks() -> bool:
    """Return large blocks of memory to the system as soon as they are freed.

    A reload of many domains frees a few blocks of many megabytes. By default glibc then raises its
    mmap threshold and keeps such blocks in its heaps, where they get fragmented. Returns False if
    the C library has no such setting; musl needs none.
    """
    try:
        set_option = ctypes.CDLL(None).mallopt
    except AttributeError:
        return False
    return bool(set_option(_M_MMAP_THRESHOLD, _LARGE_BYTES))


def give_back_free_pages() -> bool:
    """Return free memory between used blocks to the system; False without glibc.

    Call this after long work in a thread: its malloc arena cannot be reused by other threads.
    """
    try:
        ctypes.CDLL(None).malloc_trim(0)
    except AttributeError:
        return False
    return True


@contextmanager
def uncollected() -> Iterator[None]:
    """Disable garbage collection during startup; then collect once and freeze the survivors.

    With a hundred thousand zone files, collections would take a tenth of the time.
    """
    gc.freeze()
    gc.disable()
    try:
        yield
    finally:
        gc.collect()
        gc.freeze()
        gc.enable()


class GcFreezer:
    """Excludes long-lived objects from garbage collection, now and after each reload."""

    def __init__(self) -> None:
        self._times = 0
        self._rested_at = 0.0

    def settle(self) -> None:
        """Collect garbage, and exclude all other objects from later collections.

        Short-lived objects, such as the request for this reload, get frozen too and would leak. So
        an occasional call unfreezes everything for a full collection. That takes about 40 ms, and
        longer with many zone files.
        """
        self._times += 1
        started = time.monotonic()
        is_full_collection = self._times >= _TIMES_BETWEEN and started >= self._rested_at
        if is_full_collection:
            self._times = 0
            gc.unfreeze()
        gc.collect()
        gc.freeze()
        if is_full_collection:
            ended = time.monotonic()
            self._rested_at = ended + _REST_FACTOR * (ended - started)
