"""Notices every asyncio task and thread of the server that ends with an error that nobody handles.

asyncio reports such a task only when it is garbage collected, which never happens while its owner
holds it. The hooks here see all tasks and threads, so the code that starts one need not do
anything. `EventLoopThread` passes the hook on to its own loop.
"""

import asyncio
import logging
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

_log = logging.getLogger("rrdns")

# The time that code which awaits a failed task has to retrieve the exception.
_GRACE_SECONDS = 1.0


class TaskWatch:
    """Logs failed tasks and threads, and remembers them for the status. Thread-safe.

    A task is forgotten when another of the same name starts, because its work then goes on. So a
    failed request counts only until the next one, and a failed endless loop until a restart.
    """

    def __init__(self) -> None:
        self._failed: dict[str, str] = {}

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Watch all threads, and the tasks that the running event loop creates from now on."""
        loop = asyncio.get_running_loop()
        factory, hook = loop.get_task_factory(), threading.excepthook
        loop.set_task_factory(self._create_task)
        threading.excepthook = self._on_thread_error
        try:
            yield
        finally:
            loop.set_task_factory(factory)
            threading.excepthook = hook

    def troubles(self) -> list[str]:
        """Return a line for each failed task or thread."""
        return [
            f"the internal task {name} has stopped ({cause}): see the log, and restart rrdns"
            for name, cause in self._failed.copy().items()
        ]

    def _create_task(
        self, loop: asyncio.AbstractEventLoop, work: Any, **options: Any
    ) -> asyncio.Task[Any]:
        task = asyncio.Task(work, loop=loop, **options)
        task.add_done_callback(self._on_done)
        if self._failed:
            # The task gets its name only after this method has returned.
            loop.call_soon(lambda: self._failed.pop(_name_of(task), None))
        return task

    def _on_done(self, task: asyncio.Task[Any]) -> None:
        if task.cancelled() and not task.cancelling():
            # Nobody cancelled this task: it awaited something else that was cancelled.
            try:
                task.result()
            except asyncio.CancelledError as error:
                self._note(_name_of(task), error)
        elif _has_unretrieved_exception(task):
            task.get_loop().call_later(_GRACE_SECONDS, self._note_if_unhandled, task)

    def _note_if_unhandled(self, task: asyncio.Task[Any]) -> None:
        if _has_unretrieved_exception(task):
            self._note(_name_of(task), task.exception())

    def _on_thread_error(self, ended: threading.ExceptHookArgs) -> None:
        self._note("thread" if ended.thread is None else ended.thread.name, ended.exc_value)

    def _note(self, name: str, error: BaseException | None) -> None:
        self._failed[name] = type(error).__name__
        _log.error('event=task_failed task="%s"', name, exc_info=error)


def _has_unretrieved_exception(task: asyncio.Task[Any]) -> bool:
    # asyncio's own flag for "Task exception was never retrieved". It has no public accessor.
    return task._log_traceback  # noqa: SLF001


def _name_of(task: asyncio.Task[Any]) -> str:
    """Return a task's name, or its coroutine's if asyncio has only numbered the task."""
    name = task.get_name()
    # With a task factory, Python 3.13 names an unnamed task "None".
    if name == "None" or name.startswith("Task-"):
        return getattr(task.get_coro(), "__qualname__", name)
    return name
