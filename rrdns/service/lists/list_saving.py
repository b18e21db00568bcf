"""Keeps the saved lists current: retries failed writes, and saves what is left at a stop."""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack

from rrdns.model.sources import API
from rrdns.service.component import Component
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.lists.saved_lists import SavedLists
from rrdns.service.publisher import Publisher
from rrdns.store.lists import ListFiles

# The interval for retrying failed writes of lists.
_AGAIN_SECONDS = 5.0
# The interval for saving when each list was last confirmed by its source.
_NOTE_SECONDS = 60.0


class ListSaving(Component):
    """Opens the saved lists, and runs the writes that no change of a list is waiting for.

    - `files` returns the on-disk store for lists, or None.
    - `is_saving_optional` is passed to `SavedLists`.
    - `good_at` returns when each source last confirmed its list.
    """

    def __init__(
        self,
        domain_lists: DomainLists,
        publisher: Publisher,
        files: Callable[[], ListFiles | None],
        is_saving_optional: Callable[[], bool],
        good_at: Callable[[], Mapping[str, float]],
    ) -> None:
        self._domain_lists = domain_lists
        self._publisher = publisher
        self._make_files = files
        self._is_saving_optional = is_saving_optional
        self._good_at = good_at

    async def start(self, stack: AsyncExitStack) -> None:
        """Open the saved lists, and start the regular writes."""
        saved = SavedLists(self._make_files(), self._reread_api, self._is_saving_optional)
        self._domain_lists.kept_lists = saved
        jobs = self._note_good, self._keep_again
        tasks = [asyncio.create_task(work(), name=work.__name__) for work in jobs]
        stack.push_async_callback(self._close, tasks)

    async def _close(self, tasks: list[asyncio.Task[None]]) -> None:
        saved = self._domain_lists.kept_lists
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        await self._save_at_stop()
        if saved.is_api_unmerged:
            # The write found another change of the file, and was refused.
            await self._save_at_stop()
        await saved.note_good(self._good_at())

    async def _save_at_stop(self) -> None:
        lists, saved = self._domain_lists, self._domain_lists.kept_lists
        # Do not wait for the lock: a reload may hold it for longer than a stop may take. The API's
        # list does not need it, because the control socket is closed by now.
        if saved.is_api_unmerged and API in lists.contents:
            text, content = await lists.merged_api()
            # That reload may have turned the list off meanwhile.
            if API in lists.contents:
                lists.contents = {**lists.contents, API: content}
                saved.note_api_merged(text)
        if not lists.changing.locked():
            await self._keep_late()
        elif API in lists.contents and saved.is_unsaved(API, self._publisher.config):
            await saved.keep(API, lists.contents[API], self._publisher.config)

    async def _note_good(self) -> None:
        while True:
            await asyncio.sleep(_NOTE_SECONDS)
            await self._domain_lists.kept_lists.note_good(self._good_at())

    async def _keep_again(self) -> None:
        while True:
            await asyncio.sleep(_AGAIN_SECONDS)
            await self._keep_late()

    async def _keep_late(self) -> None:
        lists = self._domain_lists
        async with lists.changing:
            config = self._publisher.config
            loaded = {
                name: each for name, each in lists.lists.items() if name not in config.unloaded
            }
            await lists.kept_lists.keep_again({**loaded, **lists.contents}, config)

    async def _reread_api(self) -> None:
        """Reload the API's list after its file was repaired or restored; rewrite a removed file."""
        async with self._domain_lists.changing:
            if API in self._domain_lists.contents:
                await self._domain_lists.merge_api()
            else:
                # The list is turned off. Reading its file only clears a reported problem.
                await self._domain_lists.kept_lists.text(API, self._publisher.config)
