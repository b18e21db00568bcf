"""Fetches the sources that a reload adds, so that it knows their domains before it decides."""

import asyncio
from collections.abc import Container
from contextlib import suppress

from rrdns.config.lists.served import Served, at_risk
from rrdns.model.settings import Config
from rrdns.model.sources import Source
from rrdns.service.lists.domain_lists import DomainLists
from rrdns.service.publisher import Publisher
from rrdns.service.reload.list_contents import Content
from rrdns.web.routes import CLIENT_HAS_LEFT

# How long a reload waits for a new source's first list, so that its domains are served at once.
_FIRST_SECONDS = 5.0
# How often a longer wait checks whether its command has ended.
_POLL_SECONDS = 0.5


class NewSources:
    """The first fetches of one reload.

    - `late` names the sources that `fetch` has waited for in vain.
    - `failures` has the error of each source that has failed.
    - `awaited` has the results of `wait_for`; None stands for no list.
    """

    def __init__(self, config: Config, domain_lists: DomainLists, publisher: Publisher) -> None:
        self.late: set[str] = set()
        self.failures: dict[str, str] = {}
        self.awaited: dict[str, Content | None] = {}
        self._config = config
        self._domain_lists = domain_lists
        self._publisher = publisher

    async def fetch(self, source: Source) -> Content | None:
        """Return a source's list if it answers within a few seconds, or was awaited before."""
        if source.name in self.awaited:
            return self.awaited[source.name]
        try:
            async with asyncio.timeout(_FIRST_SECONDS):
                return await self._fetch(source)
        except TimeoutError:
            self.late.add(source.name)
            return None

    async def wait_for(self, names: Container[str], wait_seconds: float | None) -> None:
        """Fetch these `late` sources again, until the time is up or the command has ended."""

        async def fetch(source: Source) -> None:
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_seconds):
                    self.awaited[source.name] = await self._fetch(source)

        sources = [each for each in self._config.sources.others if each.name in names]
        self.late, self.awaited = set(), dict.fromkeys(each.name for each in sources)
        tasks = {asyncio.create_task(fetch(each), name=each.name) for each in sources}
        try:
            while tasks and not CLIENT_HAS_LEFT.get()():
                _, tasks = await asyncio.wait(tasks, timeout=_POLL_SECONDS)
        finally:
            for task in tasks:
                task.cancel()
                self.failures[task.get_name()] = "the command was interrupted; reload again"
            # A cancelled fetch still has to end its command.
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _fetch(self, source: Source) -> Content | None:
        from rrdns.features.domain_sources.fetcher import FetchError, fetch_list

        self.failures.pop(source.name, None)
        before = Served(self._publisher.config, self._domain_lists.lists)
        names = at_risk(source, before, self._config)
        try:
            new, odd, _ = await fetch_list(source, self._config, names)
        except Exception as error:
            # The source's ListSource retries the fetch, and reports an unexpected error.
            if isinstance(error, FetchError):
                self.failures[source.name] = str(error)
            return None
        return Content(new, is_unsaved=True) if new or not odd.count else None
