"""A helper for test servers that closes every connection, however abruptly they stop."""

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
