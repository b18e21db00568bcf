"""Saves transferred zones to disk, so that a restart can serve them without the primaries."""

import asyncio
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack

from rrdns.features.primaries.store import PrimariesFile
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import Name, to_text
from rrdns.store.guard import guard
from rrdns.store.saver import log_write_error

_SAVE_SECONDS = 1.0


class PrimarySaves:
    """Saves changed zones periodically; `held` has all zones, with monotonic times."""

    def __init__(self, file: PrimariesFile | None, held: Mapping[Name, PrimaryZone]) -> None:
        self._file = file
        self._held = held
        # Zone name -> True if its contents need saving, False if only its timestamp does.
        self._unsaved: dict[Name, bool] = {}
        self._writing = asyncio.Lock()

    def start(self, stack: AsyncExitStack) -> None:
        """Start the task that saves changes; closing `stack` cancels it."""
        if self._file is not None:
            saving = asyncio.create_task(self._keep_saving(), name="save-transferred")
            stack.callback(saving.cancel)
            guard(self._file.path).rewrite = self._rewrite

    def _rewrite(self) -> None:
        self._unsaved.update(dict.fromkeys(self._held, True))

    def note(self, name: Name, *, is_new: bool) -> None:
        """Schedule a zone for saving: its contents if `is_new`, otherwise only its timestamp."""
        self._unsaved[name] = is_new or self._unsaved.get(name, False)

    async def save(self) -> None:
        """Write the pending changes; after a failure they stay pending for the next call."""
        # Serialize writes, or at shutdown a slower, older write could overwrite the final one.
        async with self._writing:
            await self._save()

    async def save_within(self, seconds: float) -> str | None:
        """Like `save`, but give up waiting for a disk that hangs; return the error, if any."""
        if self._file is None:
            return None
        try:
            await asyncio.wait_for(asyncio.shield(self.save()), seconds)
        except TimeoutError:
            return f"{self._file.path} was not written within {seconds:g} s"
        error = guard(self._file.path).write_error
        return error and f"{self._file.path}: {error}"

    async def _save(self) -> None:
        if not self._unsaved or self._file is None:
            return
        unsaved, self._unsaved = self._unsaved, {}
        write_error = None
        try:
            await asyncio.to_thread(self._file.save, *_rows(self._held, unsaved))
        except Exception as error:
            # Catch everything: an unexpected exception must not end the saving task.
            write_error = getattr(error, "strerror", None) or repr(error)
            self._unsaved = {**unsaved, **self._unsaved}
        if write_error != guard(self._file.path).write_error:
            guard(self._file.path).write_error = write_error
            log_write_error(self._file.path, write_error)

    async def _keep_saving(self) -> None:
        while True:
            await asyncio.sleep(_SAVE_SECONDS)
            await asyncio.shield(asyncio.create_task(self.save(), name="save-zones"))


def _rows(
    held: Mapping[Name, PrimaryZone], changed: Mapping[Name, bool]
) -> tuple[dict[Name, tuple[float, bytes]], dict[Name, float], list[Name]]:
    """Return the arguments of `PrimariesFile.save`: new, confirmed and removed zones."""
    new: dict[Name, tuple[float, bytes]] = {}
    confirmed: dict[Name, float] = {}
    offset = time.time() - time.monotonic()
    for name, is_new in changed.items():
        zone = held.get(name)
        if zone is None or zone.octets is None:
            continue
        if is_new:
            new[name] = zone.good_at + offset, zone.octets
        else:
            confirmed[name] = zone.good_at + offset
    return new, confirmed, [name for name in changed if name not in held]


def restored(file: PrimariesFile) -> dict[Name, PrimaryZone]:
    """Load the zones saved before a restart, skipping damaged ones."""
    zones: dict[Name, PrimaryZone] = {}
    offset = time.monotonic() - time.time()
    for name, (good_at, data) in file.load().items():
        try:
            zones[name] = PrimaryZone.of(data, min(good_at + offset, time.monotonic()))
        except ValueError as error:
            guard(file.path).note_unreadable(ValueError(f"zone {to_text(name)}: {error}"))
    return zones
