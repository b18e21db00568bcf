"""Notices every task, timer and thread of the server that ends with an error that nobody handles.

asyncio reports such a task only when it is garbage collected, which never happens while its owner
holds it. The hooks here see all tasks and threads, so the code that starts one need not do
anything. `EventLoopThread` passes the hooks on to its own loop.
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
_TASK_STOPPED = "the internal task {name} has stopped ({cause})"
_TIMER_FAILED = "the internal timer {name} has failed ({cause})"


class TaskWatch:
    """Logs failed tasks, timers and threads, and remembers them for the status. Thread-safe.

    A task is forgotten when another of the same name starts, because its work then goes on. So a
    failed request counts only until the next one, and a failed endless loop until a restart.
    A failed timer counts until a restart too, because it may not have scheduled its next run.
    """

    def __init__(self) -> None:
        self._failed: dict[str, str] = {}

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Watch all threads, and the tasks and timers that the running event loop creates."""
        loop = asyncio.get_running_loop()
        factory, hook = loop.get_task_factory(), threading.excepthook
        handler = loop.get_exception_handler()
        loop.set_task_factory(self._create_task)
        loop.set_exception_handler(self._on_loop_error)
        threading.excepthook = self._on_thread_error
        try:
            yield
        finally:
            loop.set_task_factory(factory)
            loop.set_exception_handler(handler)
            threading.excepthook = hook

    def troubles(self) -> list[str]:
        """Return a line for each failed task, timer or thread."""
        return [f"{text}: see the log, and restart rrdns" for text in self._failed.copy().values()]

    def _create_task(
        self, loop: asyncio.AbstractEventLoop, work: Any, **options: Any
    ) -> asyncio.Task[Any]:
        task = asyncio.Task(work, loop=loop, **options)
        task.add_done_callback(self._on_done)
        if self._failed:
            self._failed.pop(_name_of(task), None)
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

    def _on_loop_error(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        handle = context.get("handle")
        if isinstance(handle, asyncio.TimerHandle):
            # A handle has no public accessor for its callback.
            name = getattr(getattr(handle, "_callback", None), "__qualname__", "callback")
            self._note(name, context.get("exception"), _TIMER_FAILED)
        else:
            loop.default_exception_handler(context)

    def _note(self, name: str, error: BaseException | None, text: str = _TASK_STOPPED) -> None:
        self._failed[name] = text.format(name=name, cause=type(error).__name__)
        _log.error('event=task_failed task="%s"', name, exc_info=error)


def _has_unretrieved_exception(task: asyncio.Task[Any]) -> bool:
    # asyncio's own flag for "Task exception was never retrieved". It has no public accessor.
    return task._log_traceback  # noqa: SLF001


def _name_of(task: asyncio.Task[Any]) -> str:
    """Return a task's name, or its coroutine's if asyncio has only numbered the task."""
    name = task.get_name()
    if name.startswith("Task-"):
        return getattr(task.get_coro(), "__qualname__", name)
    return name
