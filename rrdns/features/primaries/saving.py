"""Keeps the zones from primaries on the disk, so that a restart answers without these."""

import asyncio
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack

from rrdns.features.primaries.store import PrimariesFile
from rrdns.features.primaries.zone_state import PrimaryZone
from rrdns.model.names import Name, to_text
from rrdns.store.guard import guard
from rrdns.store.saver import log_trouble

_SAVE_SECONDS = 1.0


class PrimarySaves:
    """Writes down the zones that changed: `held` has all of them, with monotonic times."""

    def __init__(self, file: PrimariesFile | None, held: Mapping[Name, PrimaryZone]) -> None:
        self._file = file
        self._held = held
        # Of each zone, whether its version is new.
        self._unsaved: dict[Name, bool] = {}
        self._writing = asyncio.Lock()

    def start(self, stack: AsyncExitStack) -> None:
        """Write from now on."""
        if self._file is not None:
            saving = asyncio.create_task(self._keep_saving(), name="save-transferred")
            stack.callback(saving.cancel)
            guard(self._file.path).rewrite = self._rewrite

    def _rewrite(self) -> None:
        self._unsaved.update(dict.fromkeys(self._held, True))

    def note(self, name: Name, *, is_new: bool) -> None:
        """Have a zone written soon: its version, or only that it was confirmed."""
        self._unsaved[name] = is_new or self._unsaved.get(name, False)

    async def save(self) -> None:
        """Write what changed; what fails is tried again."""
        # At the end, an older version that is being written must not come last.
        async with self._writing:
            await self._save()

    async def _save(self) -> None:
        if not self._unsaved or self._file is None:
            return
        unsaved, self._unsaved = self._unsaved, {}
        write_error = None
        try:
            await asyncio.to_thread(self._file.save, *_rows(self._held, unsaved))
        except Exception as error:
            # Also what nobody expects must not end the task that saves.
            write_error = getattr(error, "strerror", None) or repr(error)
            self._unsaved = {**unsaved, **self._unsaved}
        if write_error != guard(self._file.path).write_error:
            guard(self._file.path).write_error = write_error
            log_trouble(self._file.path, write_error)

    async def _keep_saving(self) -> None:
        while True:
            await asyncio.sleep(_SAVE_SECONDS)
            await asyncio.shield(asyncio.create_task(self.save(), name="save-zones"))


def _rows(
    held: Mapping[Name, PrimaryZone], changed: Mapping[Name, bool]
) -> tuple[dict[Name, tuple[float, bytes]], dict[Name, float], list[Name]]:
    """Return what `PrimariesFile.save` takes."""
    new: dict[Name, tuple[float, bytes]] = {}
    confirmed: dict[Name, float] = {}
    offset = time.time() - time.monotonic()
    for name, is_new in changed.items():
        found = held.get(name)
        if found is None or found.octets is None:
            continue
        if is_new:
            new[name] = found.good_at + offset, found.octets
        else:
            confirmed[name] = found.good_at + offset
    return new, confirmed, [name for name in changed if name not in held]


def restored(file: PrimariesFile) -> dict[Name, PrimaryZone]:
    """Return the zones that were kept over a restart; damaged ones are left out."""
    found: dict[Name, PrimaryZone] = {}
    offset = time.monotonic() - time.time()
    for name, (good_at, octets) in file.load().items():
        try:
            found[name] = PrimaryZone.of(octets, min(good_at + offset, time.monotonic()))
        except ValueError as error:
            guard(file.path).note_unreadable(ValueError(f"zone {to_text(name)}: {error}"))
    return found
