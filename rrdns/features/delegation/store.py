"""Saves what the monitor must remember to tell a fault from an intended change."""

from pathlib import Path
from typing import Any, NamedTuple

from rrdns.store.json_files import restored, write_json


class Seen(NamedTuple):
    """The zones that were ever delegated to us, and the addresses that nodes ever had.

    They tell a lost delegation from one not yet made, and a removed node from a foreign address.
    """

    zones: frozenset[str] = frozenset()
    addresses: frozenset[str] = frozenset()


class DelegationsFile:
    """The file delegations.json of a state directory."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "delegations.json"

    def save(self, seen: Seen) -> None:
        """Replace the file. Raises OSError."""
        write_json(self.path, {"zones": sorted(seen.zones), "addresses": sorted(seen.addresses)})

    def load(self) -> Seen:
        """Return what was saved; nothing if the file is missing or damaged."""
        return restored(self.path, _seen) or Seen()


def _seen(saved: dict[str, Any]) -> Seen:
    addresses = saved.get("addresses", ())
    return Seen(frozenset(map(str, saved["zones"])), frozenset(map(str, addresses)))
