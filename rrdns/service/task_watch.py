"""Reports the server's tasks and threads that have failed, or cannot start."""

from collections.abc import Iterable
from contextlib import AsyncExitStack

from rrdns.process.task_watch import TaskWatch
from rrdns.process.threads import THREAD_SHORTAGE, is_waiting_for_thread
from rrdns.service.component import Component
from rrdns.status.troubles import Trouble, TroubleKind


class WatchedTasks(Component):
    """Watches all tasks and threads; it starts first, so that it sees those of every component."""

    def __init__(self) -> None:
        self._watch = TaskWatch()

    async def start(self, stack: AsyncExitStack) -> None:
        """Install the hooks, until `stack` is closed."""
        stack.enter_context(self._watch.installed())

    def troubles(self) -> Iterable[Trouble]:
        """Yield a fault for each failed task or thread, and one while work waits for a thread."""
        for line in self._watch.troubles():
            yield Trouble(TroubleKind.INTERNAL, line)
        if is_waiting_for_thread():
            yield Trouble(TroubleKind.INTERNAL, THREAD_SHORTAGE)
