"""Gives up root after the sockets are bound."""

from contextlib import AsyncExitStack
from pathlib import Path

from rrdns.process.privileges import become, create_as_root
from rrdns.service.component import Component
from rrdns.service.publisher import Publisher
from rrdns.service.reload.reloads import Reloads


class Privileges(Component):
    """Changes to the user in `server.user`, permanently."""

    def __init__(self, publisher: Publisher, reloads: Reloads) -> None:
        self._publisher = publisher
        self._reloads = reloads

    async def start(self, stack: AsyncExitStack) -> None:  # noqa: ARG002 - nothing to undo
        """Create missing directories, and switch to `server.user` if set. Raises StartError."""
        server = self._publisher.config.server
        if server.user is not None:
            written = [str(Path(server.control).parent), *filter(None, [server.state_directory])]
            become(server.user, directories=written, readable=self._reloads.files)
            return
        create_as_root(Path(server.control).parent, 0o755)
        if server.state_directory is not None:
            # The state includes keys, and copies of secret files.
            create_as_root(Path(server.state_directory), 0o700)
