"""Runs the shipped secondaries' files as Debian's packages do, each in a network namespace.

The servers keep their own users, paths, port and defaults. Only the lines marked CHANGE are edited.
"""

import re
import shlex
import shutil
import sqlite3
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from support.machines.netns import Namespace
from support.machines.processes import Background
from support.machines.programs import require_program
from support.servers.secondary_files import PDNS_SCHEMA, SHIPPED

_SHIPPED_PRIMARY = "198.51.100.53"


class Package(NamedTuple):
    """What a Debian package sets up; `command` does what its systemd unit does."""

    program: str
    user: str
    configuration: str
    data_directory: str
    run_directory: str
    command: str


def _as_user(user: str) -> str:
    capabilities = "--inh-caps=+net_bind_service --ambient-caps=+net_bind_service"
    return f"setpriv --reuid={user} --regid={user} --init-groups {capabilities}"


PACKAGES = {
    "knot": Package(
        "knotd", "knot", "/etc/knot/knot.conf", "/var/lib/knot", "/run/knot",
        f"{_as_user('knot')} knotd",
    ),
    "nsd": Package(
        "nsd", "nsd", "/etc/nsd/nsd.conf", "/var/lib/nsd", "/run/nsd",
        "nsd -d -P ''",
    ),
    "bind": Package(
        "named", "bind", "/etc/bind/named.conf", "/var/cache/bind", "/run/named",
        "named -g -u bind",
    ),
    "powerdns": Package(
        "pdns_server", "pdns", "/etc/powerdns/pdns.conf", "/var/lib/powerdns", "/run/pdns",
        f"{_as_user('pdns')} pdns_server --guardian=no --daemon=no --disable-syslog --write-pid=no",
    ),
}  # fmt: skip


def _edited(name: str, secret: str, primaries: Sequence[str]) -> str:
    """Return a shipped file with the secret, and with the primaries in the given order."""
    text = (SHIPPED / name).read_text().replace("SECRET", secret)

    def repeat(pattern: str, separator: str = "") -> str:
        def copies(found: re.Match[str]) -> str:
            return separator.join(found[0].replace(_SHIPPED_PRIMARY, each) for each in primaries)

        return re.sub(pattern, copies, text)

    if name == "named.conf":
        return repeat(f"{_SHIPPED_PRIMARY}[^;]*;")
    if name == "pdns.sql":
        return repeat(f"{_SHIPPED_PRIMARY}:53", ",")
    if name == "knot.conf":
        text = text.replace("id: rrdns", f"id: {_SHIPPED_PRIMARY}")
        text = text.replace("master: rrdns", f"master: [{', '.join(primaries)}]")
        return repeat(f"  - id: {_SHIPPED_PRIMARY}\n.*\n.*\n|    address: {_SHIPPED_PRIMARY} .*\n")
    return repeat(f".*{_SHIPPED_PRIMARY}.*\n")


class PackagedSecondary:
    """One secondary; `configuration` is its main file, and `data` the directory that it writes."""

    def __init__(
        self, kind: str, network: Namespace, directory: Path, secret: str, primaries: Sequence[str]
    ) -> None:
        self._package = package = PACKAGES[kind]
        for program in (package.program, "mount", "setpriv"):
            require_program(program)
        self._network, self._log = network, directory / "log"
        self._running: Background | None = None
        self.configuration = directory / Path(package.configuration).name
        self.data = directory / "data"
        self.data.mkdir(parents=True)
        self.configuration.write_text(_edited(self.configuration.name, secret, primaries))
        self.configuration.chmod(0o644)
        shutil.chown(self.data, package.user)
        if kind == "powerdns":
            path = self.data / "pdns.sqlite3"
            with closing(sqlite3.connect(path)) as database:
                database.executescript(PDNS_SCHEMA.read_text())
                database.executescript(_edited("pdns.sql", secret, primaries))
            shutil.chown(path, package.user)

    def start(self) -> None:
        """Start the server with the data of its previous run."""
        package = self._package
        # `ip netns exec` gives the command a mount namespace of its own.
        script = f"""
            mount --bind {shlex.quote(str(self.configuration))} {package.configuration}
            mount --bind {shlex.quote(str(self.data))} {package.data_directory}
            mount -t tmpfs none /run
            install -d -o {package.user} {package.run_directory}
            cd /
            exec {package.command}
        """
        self._running = Background(self._network.command("sh", "-ec", script), self._log)

    def stop(self) -> None:
        """Stop the server as systemd does: SIGTERM, and then SIGKILL for what is left."""
        assert self._running is not None
        self._running.stop()
        self._running.kill()

    def kill(self) -> None:
        """Kill the server, if it runs."""
        if self._running is not None:
            self._running.kill()
