"""Tracks how often each address came first in recent answers; lifetime totals hide changes."""

import asyncio
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack

from rrdns.model.traffic import TrafficCounts
from rrdns.service.component import Component

_SECONDS = 60.0
_SAMPLES = 5

Leads = Mapping[tuple[str, str], int]


class RecentFirstAddresses(Component):
    """Samples the counters of first addresses once a minute, and keeps the last five samples."""

    def __init__(self, traffic: Callable[[], TrafficCounts]) -> None:
        self._traffic = traffic
        self._samples: deque[Leads] = deque([{}], maxlen=_SAMPLES)

    async def start(self, stack: AsyncExitStack) -> None:
        """Start the task that takes the samples."""
        task = asyncio.create_task(self._run(), name="sample")
        stack.callback(task.cancel)

    @property
    def before(self) -> Leads:
        """The oldest sample of the counters, up to five minutes old; that of the start is empty."""
        return self._samples[0]

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(_SECONDS)
            self._samples.append(dict(self._traffic().leads))
