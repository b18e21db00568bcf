"""The first lists of a server that has kept none: they are in its first answers, if they come soon.

They are fetched while the other parts start and the nodes are checked for the first time.
"""

import asyncio
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack, suppress
from typing import TYPE_CHECKING

from rrdns.service.component import Component

if TYPE_CHECKING:
    from rrdns.features.domain_sources.polling import ListSource

# As long as the first round of checks may take, which runs beside it; on a busy machine, a little
# longer than that round.
_SECONDS = 5.0
_LEAST_SECONDS = 1.0


class FirstLists(Component):
    """Starts after the checks and before the answers; `sources` are those that are fetched.

    `may_take` is set when lists may come into force, because all parts that they concern have
    started. `were_complete`: each source had a list at some time, before this start or since.
    Before that, customers are missing.
    """

    def __init__(self, sources: Mapping[str, "ListSource"]) -> None:
        self.may_take = asyncio.Event()
        self.were_complete = False
        self._sources = sources
        self._until = time.monotonic() + _SECONDS
        self._had: set[str] = set()

    def note(self, source: str) -> None:
        """Note that a source has a list."""
        self._had.add(source)
        self._look()

    async def start(self, stack: AsyncExitStack) -> None:  # noqa: ARG002 - there is nothing to end
        """Return when each new source was asked, or some seconds after the start of all parts."""
        self.may_take.set()
        self._look()
        new = [each for name, each in self._sources.items() if name not in self._had]
        with suppress(TimeoutError):
            async with asyncio.timeout(max(self._until - time.monotonic(), _LEAST_SECONDS)):
                await asyncio.gather(*(each.heard.wait() for each in new))
        await asyncio.gather(*(each.tried.wait() for each in new if each.heard.is_set()))

    def _look(self) -> None:
        if self.may_take.is_set() and self._sources.keys() <= self._had:
            self.were_complete = True
