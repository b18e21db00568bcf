"""Scheduler settings that let query threads run as soon as they wake, even on a busy core."""

import ctypes
import os
import struct
from contextlib import suppress

# System call numbers of sched_setattr(2); glibc has a wrapper only since 2.41.
_CALLS = {"x86_64": 314, "aarch64": 274}
_KEEP_POLICY = 8
# The shortest and longest time slices that Linux accepts.
_SHORTEST_NANOSECONDS = 100_000
_LONGEST_NANOSECONDS = 100_000_000


def be_prompt() -> bool:
    """Give the calling thread the shortest time slices; return whether the kernel agreed.

    Since Linux 6.12, a waking thread preempts a running thread that has longer slices. Otherwise it
    would wait for the running slice to end, which takes milliseconds. Older kernels accept the call
    and ignore it. The thread's CPU share stays the same, so this needs no privilege.
    """
    return _set_slice(_SHORTEST_NANOSECONDS)


def be_patient() -> bool:
    """Give the calling thread the longest time slices; return whether the kernel agreed.

    This is for background work. A waking thread does not preempt one that is at the very end of its
    slice, and then waits up to 4 ms for the next clock tick. Long slices make that case rare.
    """
    return _set_slice(_LONGEST_NANOSECONDS)


def be_idle() -> None:
    """Switch to SCHED_IDLE, so that any other process preempts the caller immediately.

    Do not use this in a thread that shares the GIL with others: it could be preempted holding it.
    """
    with suppress(OSError, AttributeError):
        # Some platforms have no SCHED_IDLE.
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))


def _set_slice(nanoseconds: int) -> bool:
    call = _CALLS.get(os.uname().machine) if struct.calcsize("P") == 8 else None
    if call is None:
        return False
    niceness = os.getpriority(os.PRIO_PROCESS, 0)
    # struct sched_attr: size, policy, flags, nice, priority, runtime, deadline, period
    attributes = struct.pack("@IIQiIQQQ", 48, 0, _KEEP_POLICY, niceness, 0, nanoseconds, 0, 0)
    return bool(ctypes.CDLL(None).syscall(call, 0, attributes, 0) == 0)
