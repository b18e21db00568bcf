"""A fake wall clock that a test can advance for the programs that it starts."""

import struct
import subprocess
import time
from pathlib import Path

from support.machines.programs import require_compiler
from support.waiting import DEADLINE_SECONDS

# A preloaded C library that shifts only the wall clock. Timeouts use the monotonic clock and are
# not affected.
SHIM = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static long ahead(void) {
    static const volatile long *seconds;
    if (!seconds) {
        int file = open(getenv("CLOCK"), O_RDONLY);
        seconds = mmap(NULL, sizeof *seconds, PROT_READ, MAP_SHARED, file, 0);
        close(file);
    }
    return *seconds;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    long done = syscall(SYS_clock_gettime, clock, now);
    if (!done && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        now->tv_sec += ahead();
    return done;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    struct timespec shifted;
    clock_gettime(CLOCK_REALTIME, &shifted);
    now->tv_sec = shifted.tv_sec;
    now->tv_usec = shifted.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *into) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (into)
        *into = now.tv_sec;
    return now.tv_sec;
}

/* Who waits for a time of day looks again after a moment: it may have come. */
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *lock,
                           const struct timespec *until) {
    int (*real)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *) =
        dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    struct timespec end;
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &end);
    if (until->tv_sec < end.tv_sec / 2)
        return real(condition, lock, until);
    struct timespec unshifted = {until->tv_sec - ahead(), until->tv_nsec};
    if (unshifted.tv_sec <= end.tv_sec)
        return real(condition, lock, &unshifted);
    end.tv_sec += 1;
    int done = real(condition, lock, &end);
    return done == ETIMEDOUT ? 0 : done;
}
"""


class Clock:
    """A fake wall clock for the programs that are started with its `env`."""

    def __init__(self, directory: Path) -> None:
        self._file, library = directory / "clock", directory / "clock.so"
        self._ahead_seconds = 0
        self.put_forward(0)
        command = [require_compiler(), "-shared", "-fPIC", "-O1", "-o", str(library)]
        subprocess.run(
            [*command, "-xc", "-"], input=SHIM, text=True, check=True, timeout=DEADLINE_SECONDS
        )
        self.env = {"LD_PRELOAD": str(library), "CLOCK": str(self._file)}

    def put_forward(self, seconds: int) -> None:
        """Advance the fake clock by `seconds`."""
        self._ahead_seconds += seconds
        # Overwrite the clock file in place, because running programs have it memory-mapped.
        with self._file.open("r+b" if self._file.exists() else "wb") as file:
            file.write(struct.pack("l", self._ahead_seconds))

    def now(self) -> float:
        """Return the time that the programs see, in unix seconds."""
        return time.time() + self._ahead_seconds
