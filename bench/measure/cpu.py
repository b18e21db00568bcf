"""Reads the CPU time and memory of a process tree from /proc (see proc(5)).

/proc/PID/stat counts ticks of 10 ms for the whole process. /proc/PID/task/TID/schedstat counts
nanoseconds, but loses a thread's count when the thread exits. The nanosecond count is used whenever
the two agree.
"""

import os
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

# User and system time are rounded separately, so the tick count can be off by two ticks.
_TICKS_OF_ROUNDING = 2


@dataclass(frozen=True, slots=True)
class Process:
    """The fields of /proc/PID/stat; times are in seconds and cover all threads.

    `reaped_seconds` is the CPU time of children that have exited and were waited for.
    """

    pid: int
    parent: int
    session: int
    own_seconds: float
    reaped_seconds: float


@dataclass(frozen=True, slots=True)
class Usage:
    """The CPU time of a process tree so far, counted in ticks (`seconds`) and in nanoseconds.

    `threads` maps thread IDs to nanoseconds. It is empty if the kernel has no schedstat.
    """

    processes: int
    seconds: float
    threads: Mapping[int, int]


def parse_stat(text: str, ticks_per_second: int) -> Process:
    """Parse one /proc/PID/stat; the command name in it may contain spaces and parentheses."""
    pid = int(text[: text.index(" ")])
    fields = text[text.rindex(")") + 2 :].split()
    # Fields count from 1 in proc(5), and the third is the first after the command.
    user, system, reaped_user, reaped_system = (int(fields[number - 3]) for number in range(14, 18))
    return Process(
        pid=pid,
        parent=int(fields[4 - 3]),
        session=int(fields[6 - 3]),
        own_seconds=(user + system) / ticks_per_second,
        reaped_seconds=(reaped_user + reaped_system) / ticks_per_second,
    )


def tree(processes: Iterable[Process], root: int) -> list[Process]:
    """Return the root process, its descendants, and all other processes of its session.

    The workers of a server that forks twice are adopted by init, but stay in the root's session.
    """
    by_pid = {process.pid: process for process in processes}
    members = {root}
    grown = True
    while grown:
        related = {
            process.pid
            for process in by_pid.values()
            if process.parent in members or process.session == root
        }
        grown = not related <= members
        members |= related
    return [by_pid[pid] for pid in sorted(members) if pid in by_pid]


def total_seconds(processes: Iterable[Process]) -> float:
    """Return user and system time of processes; a child that was reaped counts at its parent."""
    return sum(process.own_seconds + process.reaped_seconds for process in processes)


def cpu_seconds(root: int) -> float:
    """Return the CPU time so far of a process and its descendants."""
    return total_seconds(family(root))


def usage(root: int) -> Usage:
    """Return the CPU time so far of a process tree, counted in both ticks and nanoseconds."""
    processes = family(root)
    threads: dict[int, int] = {}
    for process in processes:
        try:
            for task in Path(f"/proc/{process.pid}/task").iterdir():
                threads[int(task.name)] = int((task / "schedstat").read_text().split()[0])
        except FileNotFoundError, ProcessLookupError:
            continue
    return Usage(len(processes), total_seconds(processes), threads)


def spent(before: Usage, after: Usage, ticks_per_second: int) -> float:
    """Return the CPU seconds between two readings, from ticks only if a thread exited meanwhile."""
    coarse = after.seconds - before.seconds
    fine = sum(count - before.threads.get(thread, 0) for thread, count in after.threads.items())
    rounding = _TICKS_OF_ROUNDING * after.processes / ticks_per_second
    return fine / 1e9 if after.threads and fine / 1e9 >= coarse - rounding else coarse


def family(root: int) -> list[Process]:
    """Return a process, its current descendants, and the other processes of its session."""
    return tree(_running(), root)


def resident_bytes(root: int) -> int:
    """Return the resident memory of a process tree; a shared page counts for each process."""
    pages = 0
    for process in family(root):
        try:
            pages += int(Path(f"/proc/{process.pid}/statm").read_text().split()[1])
        except FileNotFoundError, ProcessLookupError:
            continue
    return pages * os.sysconf("SC_PAGE_SIZE")


def proportional_bytes(root: int) -> int:
    """Return the proportional memory (PSS) of a process tree; a shared page counts once."""
    return sum(_kilobytes(process.pid, "smaps_rollup", "Pss:") for process in family(root)) * 1024


def peak_bytes(root: int) -> int:
    """Return the sum of the peak resident memory of each process in a process tree."""
    return sum(_kilobytes(process.pid, "status", "VmHWM:") for process in family(root)) * 1024


def _kilobytes(pid: int, file: str, label: str) -> int:
    try:
        lines = Path(f"/proc/{pid}/{file}").read_text().splitlines()
    except FileNotFoundError, ProcessLookupError:
        return 0
    return sum(int(line.split()[1]) for line in lines if line.startswith(label))


def _running() -> Iterator[Process]:
    ticks = os.sysconf("SC_CLK_TCK")
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        try:
            yield parse_stat((entry / "stat").read_text(), ticks)
        except FileNotFoundError, ProcessLookupError:
            continue
