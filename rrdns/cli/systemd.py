"""Detects whether systemd manages rrdns here, so that messages can suggest systemctl."""

from pathlib import Path

_UNIT = "rrdns.service"
_PLACES = (
    "/etc/systemd/system",
    "/run/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
)


def runs_the_server() -> bool:
    """Return whether systemd is this machine's init and has a unit for rrdns."""
    booted = Path("/run/systemd/system").is_dir()
    return booted and any((Path(place) / _UNIT).exists() for place in _PLACES)
