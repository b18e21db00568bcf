"""Detects whether systemd runs rrdns here, and as which user, so that messages can give advice."""

import subprocess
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


def service_user() -> str | None:
    """Return the unit's user, which a drop-in may have changed, or None if systemctl fails."""
    command = ["systemctl", "show", "--property=User", "--value", _UNIT]
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=10)  # noqa: S603
    except OSError, subprocess.SubprocessError:
        return None
    # Without User=, systemd names a dynamic user after the unit.
    return done.stdout.strip() or "rrdns"
