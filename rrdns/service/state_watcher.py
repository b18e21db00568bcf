"""Watches the state files: lost ones are written again, and repaired ones are read again."""

import asyncio
import logging
from collections.abc import Iterable
from contextlib import AsyncExitStack, suppress
from pathlib import Path

from rrdns.process.threads import run_in_thread
from rrdns.service.component import Component
from rrdns.service.state_directory import StateDirectory
from rrdns.store.guard import Guard, guards_in

_log = logging.getLogger("rrdns.store")

_INTERVAL_SECONDS = 2.0
# The longest that a hung disk may delay the startup or shutdown of the server.
_PATIENCE_SECONDS = 1.0


class StateWatcher(Component):
    """Inspects the state files periodically.

    It starts after the components that own state files, so it stops before their final writes.
    """

    def __init__(self, state_directory: StateDirectory) -> None:
        self._state_directory = state_directory

    async def start(self, stack: AsyncExitStack) -> None:
        """Inspect the state files now, then periodically, and once more at shutdown."""
        directory = self._state_directory.directory
        if directory is not None:
            await self._inspect_briefly(directory)
            stack.push_async_callback(self._inspect_briefly, directory)
            task = asyncio.create_task(self._keep_inspecting(directory), name="state-watcher")
            stack.callback(task.cancel)

    async def _inspect_briefly(self, directory: Path) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(_PATIENCE_SECONDS):
                await self._inspect(directory)

    async def _keep_inspecting(self, directory: Path) -> None:
        while True:
            await asyncio.sleep(_INTERVAL_SECONDS)
            await self._inspect(directory)

    async def _inspect(self, directory: Path) -> None:
        guards = guards_in(directory)
        await run_in_thread(self._inspect_files, guards)
        for each in guards:
            try:
                await each.follow_up()
            except Exception:
                # Catch every error, so that one file's failure does not stop the watching of the
                # others.
                _log.exception("event=restore_failed file=%s", each.path)

    def _inspect_files(self, guards: Iterable[Guard]) -> None:
        self._state_directory.inspect()
        for each in guards:
            each.inspect()
