"""Scheduler settings that let query threads run as soon as they wake, even on a busy core."""

import ctypes
import os
import struct
from contextlib import suppress

# System call numbers of sched_setattr(2); glibc has a wrapper only since 2.41.
_CALLS = {"x86_64": 314, "aarch64": 274}
_KEEP_POLICY = 8
# The shortest time slice that Linux accepts.
_SHORTEST_NANOSECONDS = 100_000


def be_prompt() -> bool:
    """Give the calling thread the shortest time slices; return whether the kernel agreed.

    Since Linux 6.12, a waking thread preempts a running thread that has longer slices. Otherwise it
    would wait for the running slice to end, which takes milliseconds. Older kernels accept the call
    and ignore it. The thread's CPU share stays the same, so this needs no privilege.
    """
    call = _CALLS.get(os.uname().machine) if struct.calcsize("P") == 8 else None
    if call is None:
        return False
    niceness = os.getpriority(os.PRIO_PROCESS, 0)
    # struct sched_attr: size, policy, flags, nice, priority, runtime, deadline, period
    fields = 48, 0, _KEEP_POLICY, niceness, 0, _SHORTEST_NANOSECONDS, 0, 0
    return bool(ctypes.CDLL(None).syscall(call, 0, struct.pack("@IIQiIQQQ", *fields), 0) == 0)


def be_idle() -> None:
    """Switch to SCHED_IDLE, so that any other process preempts the caller immediately.

    Do not use this in a thread that shares the GIL with others: it could be preempted holding it.
    """
    with suppress(OSError, AttributeError):
        # Some platforms have no SCHED_IDLE.
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
