"""Runs the benchmark's own UDP client (`programs/client.c`), which sends queries in batches.

dnsperf sends each query separately, and is no faster than the slower servers. This client keeps a
server's core busy.
"""

import json
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from subprocess import PIPE

from bench.loads.dnsperf import Answered
from bench.loads.messages import framed, message
from bench.measure.cores import load_cpu, pinned

RCODES = {"NOERROR": 0, "NXDOMAIN": 3}


@dataclass(frozen=True, slots=True)
class Stream:
    """The settings of the UDP client: at most `window` queries in flight from `sockets` sockets.

    With `blocking`, the client sleeps while it waits; otherwise it polls and uses its whole core.
    """

    seconds: float
    sockets: int = 10
    window: int = 500
    expected: str = "NOERROR"
    blocking: bool = False

    def command(self, program: Path, messages: Path, port: int) -> list[str]:
        """Return the command line that loads the given port of 127.0.0.1."""
        return [
            *(str(program), str(port), str(messages), f"{self.seconds:g}", str(self.sockets)),
            *(str(self.window), str(RCODES[self.expected]), str(int(self.blocking))),
        ]


def write_messages(
    directory: Path,
    queries: Sequence[tuple[str, str]],
    file: str = "messages",
    *,
    dnssec_ok: bool = False,
) -> Path:
    """Write (name, type) pairs as DNS messages in dnsperf's binary format; return the path."""
    path = directory / file
    packets = (message(0, name, rrtype, dnssec_ok=dnssec_ok) for name, rrtype in queries)
    path.write_bytes(b"".join(map(framed, packets)))
    return path


def read_report(output: str) -> Answered:
    """Parse the JSON that the client printed."""
    seen = json.loads(output)
    return Answered(
        sent=seen["sent"],
        completed=seen["answered"],
        lost=seen["sent"] - seen["answered"],
        good=seen["good"],
        seconds=seen["seconds"],
        load_cpu_seconds=seen["cpu_seconds"],
    )


def drive(stream: Stream, program: Path, messages: Path, port: int) -> Answered:
    """Run the client on the load generator's core; raises RuntimeError if it fails."""
    return drive_from([load_cpu()], stream, program, messages, port)


def drive_from(
    cores: Sequence[int | None], stream: Stream, program: Path, messages: Path, port: int
) -> Answered:
    """Run one client on each of the cores, and return their combined results.

    Raises RuntimeError if a client fails.
    """
    command = stream.command(program, messages, port)
    seen = []
    with ExitStack() as stack:
        clients = []
        for core in cores:
            words = [*pinned(core), *command]
            one = subprocess.Popen(words, stdout=PIPE, stderr=PIPE, text=True)
            clients.append(stack.enter_context(one))
            stack.callback(one.kill)
        for one in clients:
            output, errors = one.communicate(timeout=stream.seconds + 30)
            if one.returncode != 0:
                raise RuntimeError(f"the client failed: {errors}")
            seen.append(read_report(output))
    return together(seen)


def together(seen: Sequence[Answered]) -> Answered:
    """Combine the results of several clients that ran at the same time."""
    return Answered(
        sent=sum(one.sent for one in seen),
        completed=sum(one.completed for one in seen),
        lost=sum(one.lost for one in seen),
        good=sum(one.good for one in seen),
        seconds=max(one.seconds for one in seen),
        load_cpu_seconds=sum(one.load_cpu_seconds for one in seen),
    )
