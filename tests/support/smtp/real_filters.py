"""Real Postfix and rspamd, set up as docs/filter-nodes.md says, in a network namespace."""

from pathlib import Path

from bench.filters import programs
from support.machines.netns import Namespace
from support.machines.processes import Background
from support.machines.programs import require_program
from support.waiting import wait_until


class Daemon:
    """A program that listens in the namespace, and that a test can kill and start again."""

    def __init__(self, inside: Namespace, command: list[str], directory: Path, endpoint: str):
        self.directory = directory
        self.endpoint = endpoint
        self._inside = inside
        # The end of a PID namespace's first process also ends the workers.
        self._command = inside.command("unshare", "--pid", "--fork", "--kill-child", *command)
        self._program: Background | None = None

    @property
    def log(self) -> str:
        return self._program.output

    def start(self) -> None:
        self._program = Background(self._command, self.directory / "log")

        def is_ready() -> bool:
            assert self._program.process.poll() is None, self.log
            return self._is_listening()

        wait_until(is_ready, 90, f"{self.directory.name} listens on {self.endpoint}")

    def kill(self) -> None:
        if self._program is not None:
            self._program.kill()
            wait_until(lambda: not self._is_listening(), 30, f"{self.endpoint} is closed")

    def _is_listening(self) -> bool:
        return self.endpoint in self._inside.run("ss", "--listening", "--tcp", "--numeric").split()


def rspamd(inside: Namespace, directory: Path, port: int) -> Daemon:
    """Configure rspamd with its packaged rules, as a milter on a port of loopback."""
    require_program("rspamd")
    return Daemon(inside, programs.rspamd(directory, port, {}), directory, f"127.0.0.1:{port}")


def shutdown_milter(inside: Namespace, directory: Path, port: int, milter_port: int) -> Daemon:
    """Set up the milter that makes Postfix greet with 421 while another milter is dead."""
    command = programs.shutdown_milter(directory, port, milter_port)
    return Daemon(inside, command, directory, f"127.0.0.1:{port}")


def postfix(
    inside: Namespace, directory: Path, address: str, services: str = "", **settings: str
) -> Daemon:
    """Configure Postfix on an address; `services` add to master.cf, `settings` to main.cf."""
    require_program("postfix")
    listener = f"{address}:25 inet n - n - - smtpd\n{services}"
    command = programs.postfix(directory, listener, {"inet_interfaces": address, **settings})
    return Daemon(inside, [*command, "-i"], directory, f"{address}:25")
