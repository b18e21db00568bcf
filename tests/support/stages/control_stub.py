"""A stub of the control socket that sends the replies a test sets, and records the requests."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingMixIn, UnixStreamServer
from typing import Any

from support.waiting import join


class ControlStub(ThreadingMixIn, UnixStreamServer):
    """`replies` maps (method, path) to (status, JSON); `bodies` records the PUT request bodies."""

    daemon_threads = True
    replies: dict[tuple[str, str], tuple[int, Any]]
    bodies: list[Any]


class _Handler(BaseHTTPRequestHandler):
    server: ControlStub

    def do_GET(self) -> None:
        self._answer()

    def do_POST(self) -> None:
        # Read the whole body first, or a client that is still sending would get a connection error.
        self.rfile.read(int(self.headers.get("Content-Length", "0")))
        self._answer()

    def do_DELETE(self) -> None:
        self._answer()

    def do_PUT(self) -> None:
        length = int(self.headers["Content-Length"])
        self.server.bodies.append(json.loads(self.rfile.read(length)))
        self._answer()

    def _answer(self) -> None:
        status, document = self.server.replies[self.command, self.path]
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002
        pass


@contextmanager
def control_stub(path: str) -> Iterator[ControlStub]:
    """Listen on a Unix socket while the block runs."""
    with ControlStub(path, _Handler) as server:
        server.replies, server.bodies = {}, []
        thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
        thread.start()
        try:
            yield server
        finally:
            # `shutdown` waits without a limit.
            threading.Thread(target=server.shutdown, daemon=True).start()
            join(thread)
