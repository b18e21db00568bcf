"""A minimal client for rrdns's control socket, which speaks HTTP over a Unix socket."""

import http.client
import json
import socket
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


def connected(control: Path) -> http.client.HTTPConnection:
    """Return an open connection that can be used for several requests."""
    connection = _Connection(control)
    connection.connect()
    return connection


def send(connection: http.client.HTTPConnection, method: str, path: str, body: Any = None) -> None:
    """Send one request; read its response with `receive`."""
    sent = None if body is None else json.dumps(body)
    headers = {} if body is None else {"Content-Type": "application/json"}
    connection.request(method, path, sent, headers)


def receive(connection: http.client.HTTPConnection) -> str:
    """Return the body of the response; raises RuntimeError unless the status is 2xx."""
    reply = connection.getresponse()
    text = reply.read().decode()
    if reply.status // 100 != 2:
        raise RuntimeError(f"the control socket returned {reply.status}: {text[:2000]}")
    return text


def ask(control: Path, method: str, path: str, body: Any = None) -> str:
    """Send one request and return the response body; raises RuntimeError unless it is 2xx."""
    connection = connected(control)
    try:
        send(connection, method, path, body)
        return receive(connection)
    finally:
        connection.close()
