"""The state directory, opened once for all components that have files in it."""

import logging
from collections.abc import Callable
from contextlib import AsyncExitStack, ExitStack, suppress
from pathlib import Path

from rrdns.model.state_files import StateFileProblem
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.store.guard import problems_in, release
from rrdns.store.state_directory import (
    held,
    is_unprepared_default,
    open_directory,
    unwritable_message,
    write_error,
)

_log = logging.getLogger("rrdns.store")


class StateDirectory(Component):
    """Owns the state directory; `directory` is None before startup, or if no state is saved.

    `is_optional` is true until the operator has prepared the default directory. Meanwhile, no
    change is refused because it cannot be saved.
    """

    def __init__(self, publisher: Publisher) -> None:
        self.directory: Path | None = None
        self.is_optional = False
        self._publisher = publisher
        self._lock = ExitStack()
        self._write_error: OSError | None = None
        self._identity: tuple[int, int] | None = None

    async def start(self, stack: AsyncExitStack) -> None:
        """Open and lock the state directory."""
        self.directory = open_directory(self._publisher.config.server.state_directory)
        if self.directory is not None:
            stack.callback(release, self.directory)
            stack.callback(self._lock.close)
            self._hold(self.directory)
            self._write_error = write_error(self.directory)
            self.is_optional = is_unprepared_default(self.directory, self._write_error)

    def inspect(self) -> None:
        """Lock the state directory again if it was replaced on disk. This blocks."""
        if self.directory is not None and _identity(self.directory) not in (None, self._identity):
            _log.warning("event=state_directory_replaced directory=%s", self.directory)
            self._hold(self.directory)
        if self.directory is not None and self._write_error is not None:
            self._write_error = write_error(self.directory)
            self.is_optional &= self._write_error is not None

    def _hold(self, directory: Path) -> None:
        # The lock keeps the directory open, so a directory that replaces it cannot get the same
        # inode number and be mistaken for it.
        self._lock.close()
        self._identity = _identity(directory)
        self._lock.enter_context(held(directory))

    def state_files(self) -> tuple[StateFileProblem, ...]:
        """Return the problems of all files in the directory; any thread may call this."""
        if self.directory is None:
            return ()
        problems, error = problems_in(self.directory), self._write_error
        if error is not None and self.is_optional:
            # Every file fails for the same reason, so report only the directory.
            message = unwritable_message(self.directory, error)
            return (StateFileProblem(".", "unwritable", message),)
        if error is None or any(each.problem == "unwritable" for each in problems):
            return problems
        # The directory was not writable at the start, and no file has been written since.
        message = (
            f"cannot write to {self.directory} ({error.strerror}): changes will not survive a"
            " restart"
        )
        return (*problems, StateFileProblem(".", "unwritable", message))

    def file[File](self, kind: Callable[[Path], File]) -> File | None:
        """Return a `kind` object for a file in the state directory; None if no state is saved."""
        return None if self.directory is None else kind(self.directory)


def _identity(directory: Path) -> tuple[int, int] | None:
    with suppress(OSError):
        status = directory.stat()
        return status.st_dev, status.st_ino
    return None
