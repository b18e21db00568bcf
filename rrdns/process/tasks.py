"""Background asyncio tasks that are started and never awaited."""

import asyncio
from collections.abc import Coroutine
from typing import Any


class Tasks(set[asyncio.Task[Any]]):
    """Keeps running background tasks alive: the event loop only references them weakly."""

    def start(self, work: Coroutine[Any, Any, Any], name: str | None = None) -> None:
        """Start a coroutine as a task, which is removed from the set when it finishes."""
        task = asyncio.create_task(work, name=name)
        self.add(task)
        task.add_done_callback(self.discard)

    def cancel(self) -> None:
        """Cancel all running tasks."""
        for task in self:
            task.cancel()
