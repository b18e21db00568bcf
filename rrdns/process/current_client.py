"""The client for which the current task works, such as an operator who may press Ctrl-C."""

from collections.abc import Callable
from contextvars import ContextVar

# Tells whether the client of the current request is gone. Ask between a long wait and a change.
CLIENT_HAS_LEFT: ContextVar[Callable[[], bool]] = ContextVar("client", default=lambda: False)
