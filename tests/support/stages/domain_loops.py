"""Selects the Python or C code that processes domain lists, so that tests cover both."""

import pytest

from rrdns.config.lists import domains
from rrdns.model import domain_changes as domainchanges
from rrdns.model import domain_loops as domainloops
from rrdns.model import domains as domainmap
from support.machines.programs import missing

try:
    from rrdns.model import _domain_loops as _domains
except ImportError:
    _domains = None  # type: ignore[assignment]

KINDS = ("python", "compiled")


def use_loops(kind: str, patch: pytest.MonkeyPatch) -> None:
    """Make the domain map and the domain file reader use the Python or the C implementation."""
    if kind == "compiled" and _domains is None:
        missing("rrdns.model._domain_loops is not built: RRDNS_NATIVE=require pip install -e .")
    lines, maps = (_domains, _domains) if kind == "compiled" else (domains, domainloops)
    patch.setattr(domains, "_plain_names", lines.plain_names)
    for name in ("insert", "parents"):
        patch.setattr(domainmap, name, getattr(maps, name))
    patch.setattr(domainchanges, "strangers", maps.strangers)
