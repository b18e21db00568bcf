"""Saves which zones were ever delegated, to tell a lost delegation from one not yet made."""

from pathlib import Path

from rrdns.store.json_files import restored, write_json


class DelegationsFile:
    """The file delegations.json of a state directory."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / "delegations.json"

    def save(self, zones: frozenset[str]) -> None:
        """Replace the file. Raises OSError."""
        write_json(self.path, {"zones": sorted(zones)})

    def load(self) -> frozenset[str]:
        """Return the saved zones; none if the file is missing or damaged."""
        return restored(self.path, lambda saved: frozenset(map(str, saved["zones"]))) or frozenset()
