"""A fake resolver on loopback that returns the expected MX records for every domain."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from bench.servers.world import PREFERENCES

_TIMEOUT_SECONDS = 5.0


class Resolver:
    """A running `programs/resolver.c`; `port` is its port on 127.0.0.1."""

    def __init__(self, port: int, connection: socket.socket) -> None:
        self.port = port
        self._connection = connection

    @property
    def asked(self) -> int:
        """The number of queries that the resolver has received."""
        self._connection.send(b"?")
        return int(self._connection.recv(64))


def _mx(preference: int, host: str) -> bytes:
    """Return a record whose owner is the name in the question."""
    name = b"".join(bytes([len(label)]) + label.encode() for label in host.split(".")) + b"\0"
    data = preference.to_bytes(2, "big") + name
    head = b"\xc0\x0c" + (15).to_bytes(2, "big") + b"\0\1" + (3600).to_bytes(4, "big")
    return head + len(data).to_bytes(2, "big") + data


@contextmanager
def resolving(program: Path, directory: Path) -> Iterator[Resolver]:
    """Run the resolver while the block runs; `directory` is for its records."""
    records = directory / "records"
    found = [_mx(preference, f"{host}.example.com") for host, preference in PREFERENCES.items()]
    records.write_bytes(b"".join(found))
    process = subprocess.Popen(
        [str(program), str(records), str(len(found))], stdout=subprocess.PIPE
    )
    assert process.stdout is not None
    try:
        port = int(process.stdout.readline())
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
            connection.settimeout(_TIMEOUT_SECONDS)
            connection.connect(("127.0.0.1", port))
            yield Resolver(port, connection)
    finally:
        process.kill()
        process.wait()
        process.stdout.close()
