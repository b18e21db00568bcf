"""Closes asyncio servers without leaving a connection open."""

import asyncio


async def stop_accepting(*servers: asyncio.Server) -> None:
    """Close the servers; each connection that they have accepted then has reached its protocol.

    asyncio sets a connection up in the two loop iterations after it has accepted it. If the server
    is closed before the first, nothing serves or closes that connection.
    """
    loop = asyncio.get_running_loop()
    for server in servers:
        for listener in server.sockets:
            loop.remove_reader(listener.fileno())
    await asyncio.sleep(0)
    await asyncio.sleep(0)
    for server in servers:
        server.close()
