"""Helpers with which a test server closes every connection, however abruptly it stops."""

import asyncio
import socket
from collections.abc import Callable, Coroutine

from rrdns.process.listeners import stop_accepting
from support.waiting import DEADLINE_SECONDS

Serve = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Coroutine[None, None, None]]


def accepting(serve: Serve) -> Callable[[asyncio.StreamReader, asyncio.StreamWriter], None]:
    """Return an `asyncio.start_server` callback that closes each connection when its task ends.

    A task that is cancelled before it first runs could not close the connection itself.
    """
    tasks: set[asyncio.Task[None]] = set()

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def end(task: asyncio.Task[None]) -> None:
            tasks.discard(task)
            if task.cancelled():
                writer.transport.abort()
            else:
                writer.close()

        task = asyncio.ensure_future(serve(reader, writer))
        tasks.add(task)
        task.add_done_callback(end)

    return accept


async def stop_listening(*servers: asyncio.Server) -> None:
    """Close servers to which a client may be connecting right now."""
    await stop_accepting(*servers)
    # The last connection needs two more iterations to reach its handler and close.
    for _ in range(2):
        await asyncio.sleep(0)


def is_closed_by_server(client: socket.socket) -> bool:
    """Return whether a connection ends while the event loop stands still."""
    client.settimeout(DEADLINE_SECONDS)
    try:
        return client.recv(1) == b""
    except ConnectionResetError:
        return True
