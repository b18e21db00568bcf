"""Since when TLSA records are published: caches have them only after some time."""

import asyncio
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack
from typing import Any

from rrdns.features.dane.store import Times, TlsaFile
from rrdns.model.names import Name
from rrdns.model.settings import Config
from rrdns.service.component import Component
from rrdns.service.features import Context
from rrdns.service.publisher import Publisher
from rrdns.service.state_directory import StateDirectory
from rrdns.store.saver import Saver


def create(context: Context) -> "TlsaAges":
    """Return the feature's component."""
    return TlsaAges(context.publisher, context.state_directory)


class TlsaAges(Component):
    """Remembers when each TLSA record came, also over a restart.

    `since` has the records by host and RDATA, in unix seconds. Those of a first start have the time
    0: nothing is known of them, and they count as known everywhere.
    """

    def __init__(self, publisher: Publisher, state_directory: StateDirectory) -> None:
        self.since: Times = {}
        self._publisher = publisher
        self._state_directory = state_directory
        self._saver: Saver[Times] | None = None

    async def start(self, stack: AsyncExitStack) -> None:
        """Read when the records came that were published before the start."""
        records, file = _records(self._publisher.config), self._state_directory.file(TlsaFile)
        known = None if file is None else await asyncio.to_thread(file.load)
        if file is not None:
            self._saver = Saver(file.path, lambda: self.since, file.save)
            self._saver.start(stack)
        self._note(records, dict.fromkeys(records, 0.0) if known is None else known)

    def view_fields(self) -> Mapping[str, Any]:
        """Return when each TLSA record was first published."""
        return {"tlsa_since": self.since}

    def adopt(self, config: Config) -> None:
        """Note the records that are new."""
        self._note(_records(config), self.since)

    def _note(self, records: frozenset[tuple[Name, bytes]], known: Times) -> None:
        now = time.time()
        since = {key: known.get(key, now) for key in records}
        if since != self.since:
            self.since = since
            if self._saver is not None:
                self._saver.note_change()


def _records(config: Config) -> frozenset[tuple[Name, bytes]]:
    return frozenset((host.name, record) for host in config.hosts() for record in host.tlsa)
