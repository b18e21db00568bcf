"""One process that acts as thousands of healthy SMTP servers: `thousands.py ADDRESS SECONDS`.

It listens on a free port of ADDRESS (0.0.0.0 covers all loopback addresses), prints the port, and
greets each client after SECONDS. From SIGUSR1 until SIGUSR2 it prints each EHLO and withholds the
reply.
"""

import asyncio
import signal
import sys
from contextlib import closing, suppress


async def main(address: str, seconds: float) -> None:
    """Serve until killed."""
    replying = asyncio.Event()
    replying.set()

    async def converse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError):
            await asyncio.sleep(seconds)
            writer.write(b"220 node.test ESMTP\r\n")
            ehlo = await reader.readline()
            if not replying.is_set():
                print(ehlo.decode().strip(), flush=True)  # noqa: T201
            await replying.wait()
            writer.write(b"250 node.test\r\n")
            await reader.readline()
            writer.write(b"221 bye\r\n")

    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGUSR1, replying.clear)
    loop.add_signal_handler(signal.SIGUSR2, replying.set)
    server = await asyncio.start_server(converse, address, 0, backlog=4096)
    print("port", server.sockets[0].getsockname()[1], flush=True)  # noqa: T201
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], float(sys.argv[2])))
