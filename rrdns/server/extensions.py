"""Tells whether the server's C extensions can be loaded, without loading the server."""

import importlib

_EXTENSIONS = ("rrdns.executor._native", "rrdns.server._loop", "rrdns.server._tcp")


def available() -> str:
    """Return the executor for the setting `auto`: native or python."""
    return "python" if why_not_native() else "native"


def why_not_native() -> str | None:
    """Return why the extensions cannot be imported, or None if they can."""
    try:
        for name in _EXTENSIONS:
            importlib.import_module(name)
    except ImportError as error:
        return str(error)
    return None
