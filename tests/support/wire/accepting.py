"""Helpers with which a test server closes every connection, however abruptly it stops."""

import asyncio
from collections.abc import Callable, Coroutine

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
    """Close servers to which a client may be connecting right now.

    asyncio sets an accepted connection up in the next iterations of the loop, and leaks it if the
    server is closed in between.
    """
    for server in servers:
        for listener in server.sockets:
            asyncio.get_running_loop().remove_reader(listener.fileno())
    # A connection needs up to three iterations to get its transport, reach its handler and close.
    for _ in range(4):
        await asyncio.sleep(0)
    for server in servers:
        server.close()
