"""A minimal client for rrdns's control socket, which speaks HTTP over a Unix socket."""

import http.client
import json
import socket
from contextlib import closing
from pathlib import Path
from typing import Any

_TIMEOUT_SECONDS = 120.0


class _Connection(http.client.HTTPConnection):
    def __init__(self, path: Path) -> None:
        super().__init__("localhost", timeout=_TIMEOUT_SECONDS)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self._path))


def ask(control: Path, method: str, path: str, body: Any = None) -> str:
    """Send one request and return the response body; raises RuntimeError unless it is 2xx."""
    headers = {} if body is None else {"Content-Type": "application/json"}
    with closing(_Connection(control)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        reply = connection.getresponse()
        text = reply.read().decode()
    if reply.status // 100 != 2:
        raise RuntimeError(f"the control socket returned {reply.status}: {text[:2000]}")
    return text
