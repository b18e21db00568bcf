"""An SMTP node that is busy for a moment: `python busy.py ADDRESS:PORT FILE`.

Once FILE exists, each known client gets a 421 on its next connection. A time window would not work:
on a slow machine, some client would connect twice within it.
"""

import asyncio
import sys
from pathlib import Path


async def main(place: str, file: Path) -> None:
    """Serve until killed.

    Prints ``serving`` once it listens, ``served`` with each new client, ``busy`` with each 421.
    """
    served: set[str] = set()

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        client = writer.get_extra_info("peername")[0]
        if file.exists() and client in served:
            served.remove(client)
            print("busy", flush=True)  # noqa: T201
            writer.write(b"421 too many connections\r\n")
        else:
            writer.write(b"220 node.test\r\n")
            while line := await reader.readline():
                writer.write(b"250 node.test\r\n")
                if line.upper().startswith(b"QUIT"):
                    break
            if client not in served and not file.exists():
                served.add(client)
                print("served", flush=True)  # noqa: T201
        writer.close()

    address, port = place.rsplit(":", 1)
    async with await asyncio.start_server(talk, address, int(port)) as server:
        print("serving", flush=True)  # noqa: T201
        await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], Path(sys.argv[2])))
