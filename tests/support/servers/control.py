"""A client for a real server's control socket, which avoids the cost of starting the CLI."""

import json
import socket
from contextlib import suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import quote


class _Connection(HTTPConnection):
    def __init__(self, path: Path, timeout_seconds: float) -> None:
        super().__init__("rrdns", timeout=timeout_seconds)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self._path))


class Control:
    """Sends HTTP requests to the control socket; raises OSError or HTTPException if it is gone."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def request(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Send a request, and return the HTTP status and the JSON body."""
        connection = _Connection(self.path, 20)
        try:
            connection.request(method, path, None if body is None else json.dumps(body))
            reply = connection.getresponse()
            return reply.status, json.loads(reply.read())
        finally:
            connection.close()

    def is_ready(self) -> bool:
        """Return whether the server answers DNS; False also before it listens."""
        with suppress(OSError):
            return self.code("/readyz") == 200
        return False

    def code(self, path: str) -> int:
        """Return the HTTP status of a GET request."""
        connection = _Connection(self.path, 20)
        try:
            connection.request("GET", path)
            return connection.getresponse().status
        finally:
            connection.close()

    def put(self, pattern: str, state: str, **more: Any) -> dict[str, Any]:
        """Override the state of matching nodes and return the reply; asserts that it succeeds."""
        status, done = self.request(
            "PUT", f"/api/v1/nodes/{quote(pattern)}", {"state": state, **more}
        )
        assert status == 200, done
        return dict(done)

    def status(self) -> dict[str, Any]:
        """Return the JSON of /api/v1/status."""
        status, found = self.request("GET", "/api/v1/status")
        assert status == 200
        return dict(found)

    def overrides(self) -> dict[str, dict[str, Any]]:
        """Return the entries of all overrides by NAME or NAME/ROLE."""
        return {
            "/".join(filter(None, (entry["node"], entry["role"]))): entry
            for entry in self.status()["overrides"]
        }
