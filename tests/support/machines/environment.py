"""Hides the environment variables that would make a test's result depend on the machine."""

import json
import os

# These change the colours or the width of the output of Rich, Python, pytest and other programs.
_TERMINAL = (
    *("FORCE_COLOR", "NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE", "COLORTERM"),
    *("PYTHON_COLORS", "PY_COLORS", "TTY_COMPATIBLE", "TTY_INTERACTIVE", "COLUMNS", "LINES"),
)
# The proxies are saved in the environment, because pytest's workers start after they are hidden.
_SAVED_PROXIES = "RRDNS_TESTS_PROXIES"


def hide_settings() -> None:
    """Remove the variables for proxies, colours and width from this process and its children."""
    for name in _TERMINAL:
        os.environ.pop(name, None)
    # A proxy cannot reach the servers that the tests start.
    names = [name for name in os.environ if name.lower().endswith("_proxy")]
    if proxies := {name: os.environ.pop(name) for name in names}:
        os.environ[_SAVED_PROXIES] = json.dumps(proxies)


def for_downloads() -> dict[str, str]:
    """Return the environment with the proxy variables restored."""
    return {**os.environ, **json.loads(os.environ.get(_SAVED_PROXIES, "{}"))}
