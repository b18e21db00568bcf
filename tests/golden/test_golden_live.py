"""The golden cases against a running server, over UDP and TCP."""

import shutil
import socket
import struct
import time
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from support.machines.ports import free_port
from support.servers.serving import serving
from support.stages.executors import require_executor
from support.wire.queries import make_query
from support.wrong import wrong

from golden.case import DIRECTORY, Case, check
from golden.cases import CASES

_DEADLINE_SECONDS = 60
# Follow-up queries that show when a packet got no reply: one with a precompiled answer, and one
# without. Replies of each kind stay in order, but over UDP either kind can overtake the other.
_FOLLOW_UPS = [make_query("parked.test.", rrtype, ident=0x7777) for rrtype in ("SOA", "ANY")]


@dataclass(frozen=True, slots=True)
class Client:
    """Sends a packet and returns its reply, or None if only the follow-up queries get one."""

    connection: socket.socket
    tcp: bool

    def ask(self, packet: bytes) -> bytes | None:
        self._send(packet)
        replies = []
        for follow_up in _FOLLOW_UPS:
            self._send(follow_up)
            while (reply := self._receive())[:2] != follow_up[:2]:
                replies.append(reply)
        assert len(replies) <= 1
        return replies[0] if replies else None

    def _send(self, packet: bytes) -> None:
        head = struct.pack("!H", len(packet)) if self.tcp else b""
        self.connection.sendall(head + packet)

    def _receive(self) -> bytes:
        if not self.tcp:
            return self.connection.recv(65535)
        return self._exactly(int.from_bytes(self._exactly(2), "big"))

    def _exactly(self, octets: int) -> bytes:
        data = b""
        while len(data) < octets:
            more = self.connection.recv(octets - len(data))
            assert more, "the server closed the connection"
            data += more
        return data


@pytest.fixture(scope="module", params=["python", "native"])
def port(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[int]:
    """The port of a server with the golden configuration; one for each executor."""
    require_executor(request.param)
    directory = tmp_path_factory.mktemp("golden")
    number = free_port()
    for name in ("golden.zone", "golden.secrets"):
        shutil.copy(DIRECTORY / name, directory)
    path = directory / "golden.yaml"
    path.write_text(
        (DIRECTORY / "golden.yaml").read_text()
        + f"""\
  listen: ["127.0.0.1:{number}"]
  http: null
  control: {directory}/control.sock
  state_directory: null
  executor: {request.param}
"""
    )
    with serving(path):
        yield number


@pytest.fixture(scope="module", params=["udp", "tcp"])
def client(port: int, request: pytest.FixtureRequest) -> Iterator[Client]:
    tcp = request.param == "tcp"
    kind = socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM
    with socket.socket(socket.AF_INET, kind) as connection:
        connection.settimeout(_DEADLINE_SECONDS)
        connection.connect(("127.0.0.1", port))
        yield Client(connection, tcp)


def test_the_server_answers(client: Client) -> None:
    def answers(case: Case) -> None:
        # Use an odd timestamp: the server's own cookies carry whole minutes, and ours must differ.
        unix_now = int(time.time()) | 1
        check(case, client.ask(case.sent(unix_now)), tcp=client.tcp, unix_now=unix_now)

    assert wrong({case.name: case for case in CASES}, answers) == {}
