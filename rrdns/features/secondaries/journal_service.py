"""Keeps the IXFR journals of hosted zones, and saves them with the catalog's for a restart."""

from contextlib import AsyncExitStack
from pathlib import Path

from rrdns.features.secondaries.journals import Journals, noted
from rrdns.features.secondaries.store import JournalFile
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.store.saver import Saver

# A crash loses the changes of this interval; secondaries then need a full transfer.
_PAUSE_SECONDS = 10.0


class ZoneJournals:
    """Owns the IXFR journals; `current` has those of the active configuration."""

    def __init__(self, config: Config) -> None:
        directory = config.server.state_directory
        self._file = None if directory is None else JournalFile(Path(directory))
        self.current: Journals = {}
        if self._file is not None and config.transfers is not None:
            self.current = self._file.load()
        # The journals of the configuration that is being prepared.
        self._next: Journals = self.current
        # The journals of the published snapshot, including the catalog zone's.
        self._published: Journals = self.current
        self._saver: Saver[Journals] | None = None

    def start(self, stack: AsyncExitStack) -> None:
        """Start saving the journals to disk."""
        if self._file is not None:
            self._saver = Saver(
                self._file.path,
                lambda: self._published,
                self._file.save,
                pause_seconds=_PAUSE_SECONDS,
            )
            self._saver.start(stack)

    def prepare(self, config: Config, served: Snapshot) -> None:
        """Compute the journals for a new configuration. Runs in a thread."""
        self._next = {}
        if config.transfers is not None:
            self._next = noted(self.current, served.zones, config.zones)

    def adopt(self) -> None:
        """Use the journals that were prepared last."""
        self.current = self._next

    def note(self, snapshot: Snapshot) -> None:
        """Schedule saving the journals of a published snapshot, if they changed."""
        listing, journals = snapshot.listing, snapshot.journals
        if listing is not None and listing.journal.changes:
            journals = {**journals, listing.catalog.name: listing.journal}
        if self._saver is not None and journals != self._published:
            self._published = journals
            self._saver.note_change()
