"""Runs NSD with a test's zones in a network namespace, and waits for its reloads.

At a reload or after a transfer, NSD starts a new server process before it stops the old one. Both
read the same socket, so an old answer can follow a new one until the old process has ended.
"""

import os
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from support.machines.netns import Namespace
from support.machines.processes import Background, background
from support.machines.programs import require_program
from support.waiting import DEADLINE_SECONDS, until, wait_until

# The transfer daemon, the main process and one server.
_IDLE_PROCESSES = 3


@contextmanager
def nsd(
    inside: Namespace, directory: Path, addresses: Sequence[str], zones: Mapping[str, str]
) -> Iterator[Background]:
    """Serve zones (texts without $ORIGIN, by name) on some addresses, from a new directory."""
    directory.mkdir()
    listed = ""
    for number, (name, text) in enumerate(zones.items()):
        (directory / f"zone{number}").write_text(f"$ORIGIN {name}\n{text}")
        listed += f"zone:\n    name: {name}\n    zonefile: zone{number}\n"
    listen = "".join(f"    ip-address: {address}\n" for address in addresses)
    (directory / "nsd.conf").write_text(f"""\
server:
{listen}    username: ""
    rrl-ratelimit: 0
    # Allocating the default table takes much of the start-up time.
    rrl-size: 1
    database: ""
    zonesdir: "{directory}"
    pidfile: "{directory}/nsd.pid"
    zonelistfile: "{directory}/zone.list"
    xfrdfile: "{directory}/xfrd.state"
    xfrdir: "{directory}"
remote-control:
    control-enable: no
{listed}""")
    command = inside.command(require_program("nsd"), "-d", "-c", str(directory / "nsd.conf"))
    with background(command, directory / "nsd.log") as running:
        yield running
        assert "error" not in running.output.lower()


async def replace_zone(path: Path, text: str) -> None:
    """Rewrite a zone file of `nsd`, and wait until no process serves its old records."""
    group = path.with_name("nsd.pid").read_text().strip()
    before = _processes(group)
    path.write_text(text)
    os.kill(int(group), signal.SIGHUP)

    def has_reloaded() -> bool:
        now = _processes(group)
        return len(now) == _IDLE_PROCESSES and not now <= before

    await until(has_reloaded, "the end of NSD's reload")


def wait_until_idle(directory: Path) -> None:
    """If an NSD runs from this directory, wait for the end of any reload that it has begun."""
    try:
        group = (directory / "nsd.pid").read_text().strip()
    except FileNotFoundError:
        return
    what = "the end of NSD's reload"
    wait_until(lambda: len(_processes(group)) <= _IDLE_PROCESSES, DEADLINE_SECONDS, what)


def _processes(group: str) -> set[str]:
    """Return the IDs of a process group's members, without zombies."""
    found = set()
    for pid in filter(str.isdigit, (path.name for path in Path("/proc").iterdir())):
        # A process can end at any moment.
        with suppress(OSError):
            stat = Path("/proc", pid, "stat").read_text(errors="replace")
            state, _, its_group, *_ = stat.rpartition(")")[2].split()
            if its_group == group and state != "Z":
                found.add(pid)
    return found
