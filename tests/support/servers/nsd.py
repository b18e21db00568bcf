"""Runs NSD with a test's zones in a network namespace."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from support.machines.netns import Namespace
from support.machines.processes import Background, background
from support.machines.programs import require_program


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
