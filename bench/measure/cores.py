"""Assigns one core to the servers and another to the load generator, so they do not compete."""

import os

# Read at import, because this process later restricts itself to the load generator's core.
_CORES = sorted(os.sched_getaffinity(0))


def all_cpus() -> list[int]:
    """Return all cores that the benchmark may use."""
    return list(_CORES)


def server_cpu() -> int | None:
    """Return the core for the servers, or None if the machine has only one."""
    return _CORES[0] if len(_CORES) > 1 else None


def load_cpu() -> int | None:
    """Return the core for the load generator, or None if the machine has only one."""
    return _CORES[1] if len(_CORES) > 1 else None


def leave_the_servers_core() -> None:
    """Keep this process and its unpinned children off the servers' core."""
    if len(_CORES) > 1:
        os.sched_setaffinity(0, _CORES[1:])


def pinned(*cores: int | None) -> list[str]:
    """Return the command prefix that pins a program to these cores; None entries are ignored."""
    chosen = [str(core) for core in cores if core is not None]
    return ["taskset", "--cpu-list", ",".join(chosen)] if chosen else []
