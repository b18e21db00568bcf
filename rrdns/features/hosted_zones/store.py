"""A cache of packed hosted zones, which spares a start from parsing slow zone files.

If it is missing or damaged, the start only takes longer. It is an SQLite database, so that a
changed zone is written without rewriting the rest.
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


class CachedZone(NamedTuple):
    """One cached zone: its file name, its apex, and its packed form in `octets`.

    `digest` is that of the file's content. `stamps` (for detecting changes to the file) and
    `warnings` are serialized by the service.
    """

    file: str
    apex: bytes
    octets: bytes
    digest: bytes
    stamps: str
    warnings: str

    def checksum(self) -> int:
        """Return a CRC-32 over all fields."""
        texts = "\0".join((self.file, self.stamps, self.warnings)).encode("utf-8", "replace")
        return crc32(self.octets, crc32(self.digest, crc32(self.apex, crc32(texts))))


class ZoneCacheFile:
    """The zone cache in a state directory; `about` is the service's metadata for all zones."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / _FILE_NAME

    def load(self) -> tuple[str, list[CachedZone]]:
        """Return the metadata and the cached zones; both are empty if anything is damaged."""
        return guard(self.path).load(self._read) or ("", [])

    def _read(self) -> tuple[str, list[CachedZone]]:
        with reading(self.path) as (database, version):
            if version != _FORMAT:
                # The cache of another release is useless, but not damaged.
                return "", []
            (about,) = database.execute("SELECT text FROM about").fetchone()
            zones = []
            for *values, checksum in database.execute("SELECT * FROM zones"):
                zone = CachedZone(*values)
                if zone.checksum() != checksum:
                    raise ValueError(f"the zone of {zone.file} is damaged")
                zones.append(zone)
            return about, zones

    def save(self, about: str, new: Iterable[CachedZone], gone: Collection[str] | None) -> None:
        """Delete the zones of the files in `gone` (None: all), then store the `new` ones.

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
