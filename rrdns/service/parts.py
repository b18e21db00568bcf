"""The interface of the parts of a running server."""

from collections.abc import Iterable
from contextlib import AsyncExitStack
from typing import Protocol

from rrdns.model.settings import Config


class Component(Protocol):
    """One part of a running server, which alone changes its state.

    A subclass defines only the methods that it needs. All of them are
    called on the event loop, so none may block it.
    """

    async def start(self, stack: AsyncExitStack) -> None:  # noqa: ARG002 - for those who need it
        """Begin to work. `stack` gets what ends it: parts end in the reverse order of their start.

        The configuration in force is the publisher's. Raises StartError where the server must not
        run without this part.
        """
        return

    def adopt(self, config: Config) -> None:  # noqa: ARG002 - for those who need it
        """Use another configuration from now on; its table is published after this."""
        return

    def troubles(self) -> Iterable[str]:
        """Describe what is stuck in this part, a line each. Nodes that are down do not count."""
        return ()
