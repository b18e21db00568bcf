"""An HTTPS server that is reachable only through an HTTP proxy."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from support.smtp.tls import context, issued, trusted
from support.wire.accepting import accepting

HOST = "panel.example"
PROXY_LOGIN = b"Proxy-Authorization: Basic cHJveHk6bG9naW4="


class Requests(NamedTuple):
    """The heads of the requests that the proxy read in clear text, and the server inside TLS."""

    to_proxy: list[bytes]
    to_server: list[bytes]


@asynccontextmanager
async def behind_proxy(monkeypatch: pytest.MonkeyPatch, directory: Path) -> AsyncIterator[Requests]:
    """Set `https_proxy` to a proxy behind which HOST answers each request with `one.test`."""
    requests = Requests([], [])

    async def tunnel(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        requests.to_proxy.append(await reader.readuntil(b"\r\n\r\n"))
        writer.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
        await writer.start_tls(context(issued(HOST)))
        requests.to_server.append(await reader.readuntil(b"\r\n\r\n"))
        writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 8\r\n\r\none.test")
        await reader.read()

    async with await asyncio.start_server(accepting(tunnel), "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        monkeypatch.setenv("https_proxy", f"http://proxy:login@127.0.0.1:{port}")
        monkeypatch.setenv("SSL_CERT_FILE", trusted(directory))
        yield requests
