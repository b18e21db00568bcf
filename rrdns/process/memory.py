"""Settings for the memory allocator and for the garbage collector."""

import ctypes
import gc
from collections.abc import Iterator
from contextlib import contextmanager

# The mallopt(3) parameter number, from glibc's malloc.h.
_M_MMAP_THRESHOLD = -3
_LARGE_BYTES = 256 * 1024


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
