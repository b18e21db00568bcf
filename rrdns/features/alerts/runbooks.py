"""Finds the installed manual page that is an alert's runbook."""

import sys
from functools import cache
from pathlib import Path

_MANUAL = "share/doc/rrdns"
# The manual's location in a source tree, the container image, the Debian package, and after `make
# install`.
_DIRECTORIES = (
    Path(__file__).parents[3] / "docs",
    Path(sys.prefix, _MANUAL),
    Path("/usr", _MANUAL),
    Path("/usr/local", _MANUAL),
)


@cache
def _manual_directory() -> Path | None:
    return next((each for each in _DIRECTORIES if (each / "alerts.md").is_file()), None)


def runbook_line(runbook: str) -> str:
    """Return the line of a notification for a runbook such as ``docs/dnssec.md#dane``."""
    directory = _manual_directory()
    if directory is None:
        return f"Runbook: {runbook} in the source of rrdns"
    return f"Runbook: {directory}/{runbook.removeprefix('docs/')}"
