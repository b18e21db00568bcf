"""Stores transferred zones, so that a restart can serve them without the primaries.

The file is an SQLite database: a change rewrites only the affected zone, and a crash loses only the
last few seconds.
"""

from collections.abc import Collection, Mapping
from pathlib import Path

from rrdns.model.names import Name
from rrdns.store.databases import TRANSFERRED_FILE, reading, transaction
from rrdns.store.guard import guard

_FORMAT = 1
_TABLE = "CREATE TABLE IF NOT EXISTS zones (name BLOB PRIMARY KEY, good_at REAL, octets BLOB)"


class PrimariesFile:
    """The file of transferred zones in a state directory. Times are unix seconds."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / TRANSFERRED_FILE

    def load(self) -> dict[Name, tuple[float, bytes]]:
        """Return for each zone the time of its last successful refresh and its packed data."""
        return guard(self.path).load(self._read) or {}

    def _read(self) -> dict[Name, tuple[float, bytes]]:
        with reading(self.path) as (database, version):
            if version != _FORMAT:
                raise ValueError(f"format {version} is not {_FORMAT}")
            rows = database.execute("SELECT name, good_at, octets FROM zones")
            return {name: (float(good_at), data) for name, good_at, data in rows}

    def save(
        self,
        new: Mapping[Name, tuple[float, bytes]],
        confirmed: Mapping[Name, float],
        gone: Collection[Name],
    ) -> None:
        """Store new versions, update refresh times and delete removed zones. Raises OSError."""
        with transaction(self.path, [_TABLE], _FORMAT) as database:
            rows = ((name, good_at, data) for name, (good_at, data) in new.items())
            database.executemany("INSERT OR REPLACE INTO zones VALUES (?, ?, ?)", rows)
            times = ((good_at, name) for name, good_at in confirmed.items())
            database.executemany("UPDATE zones SET good_at = ? WHERE name = ?", times)
            database.executemany("DELETE FROM zones WHERE name = ?", ((name,) for name in gone))
