"""Whole zones as they were made of zone files, for those whose files take long to parse.

It is a cache: without it, or where it is damaged, a start takes longer and nothing else. A database
of SQLite, because one changed zone costs its own octets.
"""

from collections.abc import Collection, Iterable
from pathlib import Path
from typing import NamedTuple
from zlib import crc32

from rrdns.store.databases import reading, transaction
from rrdns.store.guard import guard

_FILE_NAME = "zone-files.sqlite"
_FORMAT = 3
_TABLES = (
    "CREATE TABLE IF NOT EXISTS about (text TEXT)",
    "CREATE TABLE IF NOT EXISTS zones (file TEXT PRIMARY KEY, apex BLOB, octets BLOB, digest BLOB,"
    " stamps TEXT, warnings TEXT, checksum INTEGER)",
)


class MadeZone(NamedTuple):
    """A zone of a file: its apex and octets, and texts of the service about it.

    `digest` is that of the file's octets, `stamps` say whether it changed.
    """

    file: str
    apex: bytes
    octets: bytes
    digest: bytes
    stamps: str
    warnings: str

    def checksum(self) -> int:
        """Return a checksum of all of it."""
        texts = "\0".join((self.file, self.stamps, self.warnings)).encode("utf-8", "replace")
        return crc32(self.octets, crc32(self.digest, crc32(self.apex, crc32(texts))))


class ZoneCacheFile:
    """The file in a state directory. `about` is a text of the service for all zones together."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / _FILE_NAME

    def load(self) -> tuple[str, list[MadeZone]]:
        """Return what was saved; nothing of it where a part is damaged."""
        return guard(self.path).load(self._read) or ("", [])

    def _read(self) -> tuple[str, list[MadeZone]]:
        with reading(self.path) as (database, version):
            if version != _FORMAT:
                # The cache of another release is useless, but not damaged.
                return "", []
            (about,) = database.execute("SELECT text FROM about").fetchone()
            zones = []
            for *values, checksum in database.execute("SELECT * FROM zones"):
                zone = MadeZone(*values)
                if zone.checksum() != checksum:
                    raise ValueError(f"the zone of {zone.file} is damaged")
                zones.append(zone)
            return about, zones

    def save(self, about: str, new: Iterable[MadeZone], gone: Collection[str] | None) -> None:
        """Drop the zones of the files in `gone` (None: all), and write down new ones.

        Raises OSError.
        """
        with transaction(self.path, _TABLES, _FORMAT) as database:
            if gone is None:
                database.execute("DELETE FROM zones")
            else:
                rows = ((file,) for file in gone)
                database.executemany("DELETE FROM zones WHERE file = ?", rows)
            database.execute("DELETE FROM about")
            database.execute("INSERT INTO about VALUES (?)", (about,))
            values = ((*zone, zone.checksum()) for zone in new)
            database.executemany(
                "INSERT OR REPLACE INTO zones VALUES (?, ?, ?, ?, ?, ?, ?)", values
            )
