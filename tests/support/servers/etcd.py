"""A real etcd of one member on loopback."""

import shutil
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from support.machines.ports import free_port
from support.machines.processes import Background, background
from support.machines.programs import require_program
from support.waiting import DEADLINE_SECONDS, wait_until


class EtcdServer:
    """An etcd server that a test can stop, restart and query with etcdctl.

    `prefix` is put before each command, for example to run it in a namespace.
    """

    def __init__(self, directory: Path, *options: str, prefix: Sequence[str] = ()) -> None:
        self.endpoint = f"http://127.0.0.1:{free_port()}"
        self._prefix = prefix
        peer = f"http://127.0.0.1:{free_port()}"
        self.directory = directory
        self.data = directory / "data"
        self._cluster = (
            f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=default={peer}",
        )
        self.command = [
            *prefix,
            require_program("etcd"),
            f"--data-dir={self.data}",
            f"--listen-client-urls={self.endpoint}",
            f"--advertise-client-urls={self.endpoint}",
            f"--listen-peer-urls={peer}",
            *self._cluster,
            "--log-level=warn",
            # Short timeouts are safe even on a slow machine, because a single etcd member elects
            # itself.
            "--heartbeat-interval=20",
            "--election-timeout=200",
            *options,
        ]

    @contextmanager
    def running(self) -> Iterator[Background]:
        """Run etcd during the `with` block."""
        output = self.directory / "etcd.log"
        with background(self.command, output) as program:
            wait_until(self._answers, 60, f"etcd at {self.endpoint}")
            yield program

    def _answers(self) -> bool:
        return self._run("endpoint", "health").returncode == 0

    def restore(self, snapshot: Path) -> None:
        """Restore etcd's data from a snapshot; etcd must be stopped."""
        shutil.rmtree(self.data)
        self.ctl("snapshot", "restore", str(snapshot), f"--data-dir={self.data}", *self._cluster)

    def ctl(self, *words: str) -> str:
        """Run etcdctl and return its output."""
        done = self._run(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*self._prefix, require_program("etcdctl"), f"--endpoints={self.endpoint}", *words],
            capture_output=True,
            text=True,
            check=False,
            env={"ETCDCTL_API": "3", "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
            timeout=DEADLINE_SECONDS,
        )
