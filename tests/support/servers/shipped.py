"""Adapts the shipped Knot, BIND and PowerDNS configurations, so that several can run at once.

Each function writes a configuration with the given address, port and directory, and returns the
server's arguments.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Protocol


class Site(Protocol):
    """Where a server listens and keeps its files."""

    @property
    def address(self) -> str:
        """The address that the server listens on."""

    @property
    def port(self) -> int:
        """The port that the server listens on."""

    @property
    def directory(self) -> Path:
        """The directory for the server's files."""

    @property
    def words(self) -> Mapping[str, str]:
        """The values for placeholders in the shipped files, such as SECRET."""


def adapted(shipped: Path, site: Site, changes: Mapping[str, str]) -> str:
    """Return a shipped file's text with placeholders filled in and all `changes` applied."""
    text = shipped.read_text()
    for old, new in changes.items():
        assert old in text, f"{old} is not in {shipped.name}"
        text = text.replace(old, new)
    for old, new in site.words.items():
        text = text.replace(old, new)
    return text


def written(shipped: Path, site: Site, changes: Mapping[str, str], more: str = "") -> str:
    """Write an adapted file, followed by `more`, to the site's directory; return its path."""
    path = site.directory / shipped.name
    path.write_text(adapted(shipped, site, changes) + more)
    return str(path)


def knot(shipped: Path, site: Site, changes: Mapping[str, str]) -> list[str]:
    """Write knotd's configuration and return its arguments."""
    path = written(shipped, site, {
        "listen: 0.0.0.0@53\n    listen: ::@53": f"listen: {site.address}@{site.port}\n"
                                                f"    rundir: {site.directory}",
        "/var/lib/knot": str(site.directory),
        **changes,
    }, f"\ndatabase:\n    storage: {site.directory}\n")  # fmt: skip
    return ["--config", path]


def bind(shipped: Path, site: Site, changes: Mapping[str, str]) -> list[str]:
    """Write named's configuration and return its arguments."""
    path = written(shipped, site, {
        "listen-on port 53 { any; };": f"listen-on port {site.port} {{ {site.address}; }};",
        "listen-on-v6 port 53 { any; };": "listen-on-v6 { none; };"
                                          f' pid-file "{site.directory}/named.pid";'
                                          f' session-keyfile "{site.directory}/session.key";',
        "/var/cache/bind": str(site.directory),
        **changes,
    }, "\ncontrols { };\n")  # fmt: skip
    return ["-g", "-c", path]


def powerdns(shipped: Path, site: Site, changes: Mapping[str, str]) -> list[str]:
    """Write pdns_server's configuration and return its arguments; it needs a ready database."""
    written(shipped, site, {
        "/var/lib/powerdns": str(site.directory),
        "local-address=0.0.0.0,::": f"local-address={site.address}\n"
                                    f"query-local-address={site.address}\n"
                                    f"socket-dir={site.directory}\nsecurity-poll-suffix=",
        "local-port=53": f"local-port={site.port}",
        **changes,
    })  # fmt: skip
    return [f"--config-dir={site.directory}", "--guardian=no"]
