"""Opens the SQLite databases of the state directory."""

from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from rrdns.store.files import is_missing, sync_directory
from rrdns.store.guard import guard

if TYPE_CHECKING:
    import sqlite3

# The zones from primaries. The core deletes this file if their feature is not in use.
TRANSFERRED_FILE = "transferred.sqlite"
_BUSY_SECONDS = 5.0


@contextmanager
def reading(path: Path) -> Iterator[tuple[sqlite3.Connection, int]]:
    """Open an existing database, and yield it with its format version.

    The file has to be writable, because SQLite rolls back a transaction that a crash interrupted.
    """
    import sqlite3

    with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=rw", uri=True)) as database:
        (version,) = database.execute("PRAGMA user_version").fetchone()
        if not version:
            raise sqlite3.DatabaseError("the database is empty")
        yield database, version


@contextmanager
def transaction(path: Path, tables: Sequence[str], version: int) -> Iterator[sqlite3.Connection]:
    """Open a write transaction; a missing database is created. Raises OSError."""
    import sqlite3

    def verify() -> None:
        with reading(path):
            pass

    with guard(path).writing(verify):
        # Build a new database under a temporary name, so that a crash does not leave an empty one.
        target = path.with_suffix(".tmp") if is_missing(path) else path
        if target != path:
            target.unlink(missing_ok=True)
        try:
            with closing(sqlite3.connect(target, timeout=_BUSY_SECONDS)) as database, database:
                for table in tables:
                    database.execute(table)
                database.execute(f"PRAGMA user_version = {version}")
                yield database
        except sqlite3.DatabaseError as error:
            if not isinstance(error, sqlite3.OperationalError):
                guard(path).note_unreadable(error)
            raise OSError(None, str(error)) from error
        if target != path:
            # SQLite would apply the leftover journal of a damaged database to the new one.
            path.with_name(f"{path.name}-journal").unlink(missing_ok=True)
            target.replace(path)
            sync_directory(path.parent)
