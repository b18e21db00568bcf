"""Floods a test server until it is killed: `python attacking.py KIND PORT`.

Prints `attacking` when it starts. All traffic stays on loopback, from its own source addresses.
"""

import argparse
import asyncio
import os
import sys
from collections.abc import Awaitable, Callable, Mapping
from functools import partial

Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]

# A query for the A records of mx1.example.com, with the TCP length prefix.
QUERY = (
    bytes.fromhex("0021 0001 0000 0001 0000 0000 0000")
    + b"\3mx1\7example\3com\0"
    + bytes.fromhex("0001 0001")
)
# A query with a 64 KiB OPT record: 16,000 empty options of an unassigned type.
_OPTIONS = bytes.fromhex("fde80000") * 16_000
HUGE = (
    (len(QUERY) - 2 + 11 + len(_OPTIONS)).to_bytes(2, "big")
    + QUERY[2:12]
    + b"\0\1"
    + QUERY[14:]
    + bytes.fromhex("00 0029 04d0 00000000")
    + len(_OPTIONS).to_bytes(2, "big")
    + _OPTIONS
)
PAGE = (
    b"GET /api/v1/explain?name=mx1.example.com&type=A HTTP/1.1\r\nHost: localhost\r\n\r\n"
    b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
    b"GET /api/v1/domains HTTP/1.1\r\nHost: localhost\r\n\r\n"
)
_BURST = QUERY * 3000  # 100 KB


async def stream(data: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Send the data repeatedly and read the replies, until the server closes the connection."""

    async def read() -> None:
        while await reader.read(1 << 16):
            pass

    reading = asyncio.create_task(read())
    try:
        while not reading.done():
            writer.write(data)
            await writer.drain()
            await asyncio.sleep(0)
    finally:
        reading.cancel()


async def burst(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Send as much as the socket buffer takes, read the first answers, and disconnect."""
    writer.write(_BURST)
    await reader.read(1 << 16)


KINDS: Mapping[str, Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]] = {
    "pipelined": partial(stream, QUERY * 500),
    "bursts": burst,
    "huge": partial(stream, HUGE),
    "pages": partial(stream, PAGE),
}


async def attack(kind: str, source: str, port: int) -> None:
    """Attack over one connection, and reconnect whenever it closes."""
    while True:
        try:
            reader, writer = await asyncio.open_connection(
                "127.0.0.1", port, local_addr=(source, 0)
            )
        except OSError:
            await asyncio.sleep(0.1)
            continue
        try:
            await KINDS[kind](reader, writer)
        except OSError:
            await asyncio.sleep(0.05)
        finally:
            writer.transport.abort()


async def main(kind: str, port: int, sources: int, connections: int) -> None:
    """Attack from all source addresses at the same time."""
    sys.stdout.write("attacking\n")
    sys.stdout.flush()
    await asyncio.gather(
        *(
            attack(kind, f"127.0.37.{number}", port)
            for number in range(1, sources + 1)
            for _ in range(connections)
        )
    )


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=list(KINDS))
    parser.add_argument("port", type=int)
    parser.add_argument("--sources", type=int, default=16, help="number of source addresses")
    parser.add_argument("--connections", type=int, default=10, help="connections per address")
    given = parser.parse_args()
    # Lower the priority, so that the measuring client on the same core is not delayed.
    os.nice(10)
    asyncio.run(main(**vars(given)))
