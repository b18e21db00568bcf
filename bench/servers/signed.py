"""Signs example.com for Knot and NSD with BIND's tools, using a single key as rrdns does."""

import subprocess
from collections.abc import Callable

from bench.servers.world import Job, Server, installed

_KEYGEN, _SIGNZONE = installed("dnssec-keygen"), installed("dnssec-signzone")
_ZONE = "example.com"


def signed(server: Server) -> Server:
    """Return a variant of a zone-file server that serves the signed zone."""

    def find() -> str | None:
        return server.find() if _KEYGEN() and _SIGNZONE() else None

    write: Callable[[str, Job], list[str]] = lambda program, job: _write(  # noqa: E731
        server, program, job
    )
    return Server(server.name, find, write)


def _write(server: Server, program: str, job: Job) -> list[str]:
    command, file = server.write(program, job), f"{_ZONE}.zone"
    for words in (
        [_KEYGEN() or "", "-q", "-a", "ECDSAP256SHA256", "-f", "KSK", _ZONE],
        [_SIGNZONE() or "", "-q", "-S", "-z", "-o", _ZONE, "-f", file, file],
    ):
        subprocess.run(words, cwd=job.directory, check=True, capture_output=True)
    return command
