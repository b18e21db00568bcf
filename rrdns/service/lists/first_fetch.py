"""Delays the first answers briefly until domain lists without a saved copy have been fetched.

The fetches run while the other components start and the first health checks run.
"""

import asyncio
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack, suppress

from rrdns.model.settings import Config
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
lazy from rrdns.features.domain_sources.polling import ListSource

# Startup waits for the first domain lists for at most _SECONDS, the same limit as for the first
# round of health checks, which runs concurrently. On a busy machine, it waits at least
# _MIN_SECONDS beyond the end of that round.
_SECONDS = 5.0
_MIN_SECONDS = 1.0


class FirstLists(Component):
    """Waits for the first fetch of new `sources`, after the health checks and before serving.

    - `may_take` is set once fetched lists may be activated, which is when the components that they
      affect have started.
    - `were_complete` becomes true once every source has content. Until then, some customers'
      domains are missing. It stays true when a reload adds a source.
    """

    def __init__(self, sources: Mapping[str, ListSource], publisher: Publisher) -> None:
        self.may_take = asyncio.Event()
        self.were_complete = False
        self._sources = sources
        self._publisher = publisher
        self._until = time.monotonic() + _SECONDS

    async def start(self, stack: AsyncExitStack) -> None:  # noqa: ARG002 - there is nothing to end
        """Wait until each source without a list has been tried once, for a few seconds at most."""
        self.may_take.set()
        config = self._publisher.config
        self.adopt(config)
        new = [each for name, each in self._sources.items() if name in config.unloaded]
        with suppress(TimeoutError):
            async with asyncio.timeout(max(self._until - time.monotonic(), _MIN_SECONDS)):
                await asyncio.gather(*(each.heard.wait() for each in new))
        await asyncio.gather(*(each.tried.wait() for each in new if each.heard.is_set()))

    def adopt(self, config: Config) -> None:
        """Note whether all sources have content now."""
        self.were_complete |= not config.unloaded
