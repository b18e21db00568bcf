"""The baseline: a program that only receives and sends packets, to show the kernel's cost."""

from pathlib import Path

from bench.servers.world import Job, Server

ECHO = "echo"


def echo(compiled: Path) -> Server:
    """Return the echo program as a `Server`; its replies are not real DNS answers."""

    def write(program: str, job: Job) -> list[str]:
        return [program, str(job.port), str(job.workers)]

    return Server(ECHO, lambda: str(compiled), write, answers=False)
