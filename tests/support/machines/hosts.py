"""Hosts with private /etc, /root, /run and /var/lib, on which the manual's commands run unchanged.

Only ssh and systemctl are stand-ins. The hosts share one `Clock`.
"""

import os
import shlex
import shutil
import signal
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from support.machines.clock import Clock
from support.machines.netns import Namespace
from support.machines.processes import Background
from support.machines.programs import require_program
from support.servers.forking import RRDNS
from support.waiting import DEADLINE_SECONDS
from tools.fences import ROOT

# The private /root must still show the real one's directories, which may hold the running Python.
_MOUNTS = """\
set -e
cd "$1"
mount -t tmpfs none /mnt
cp -a /etc /mnt/etc
mkdir -p /mnt/etc/rrdns /mnt/root
for found in /root/* /root/.[!.]*; do
  [ -d "$found" ] && mkdir "/mnt$found" && mount --rbind "$found" "/mnt$found"
done
mount --bind /mnt/etc /etc
mount --rbind /mnt/root /root
mount --bind etc /etc/rrdns
mount --bind state /var/lib
mount -t tmpfs none /run
echo mounted
exec sleep infinity
"""
_SSH = """\
#!/bin/sh
export HOST="$HOSTS/${1%%.*}"
shift
exec nsenter --target="$(cat "$HOST/init.pid")" --mount --net sh -c "$*"
"""
# As with the real unit, the state is in /var/lib/private, and a start returns when rrdns is ready.
_SYSTEMCTL = """\
#!/bin/sh
set -e
case "$*" in
"stop rrdns.socket rrdns.service")
  flock --nonblock /run/service true || kill "$(cat "$HOST/service.pid")"
  flock /run/service rm -f "$HOST/service.pid" ;;
"enable --now rrdns.socket rrdns.service")
  flock --nonblock /run/service true || exit 0
  mkdir -p /run/rrdns /var/lib/private/rrdns
  ln -sfn private/rrdns /var/lib/rrdns
  starts() {{ grep -c "ready listen=" "$HOST/rrdns.log" || true; }}
  touch "$HOST/rrdns.log"
  before=$(starts)
  setsid flock --no-fork /run/service {rrdns} -c /etc/rrdns/rrdns.yaml serve \\
    </dev/null >>"$HOST/rrdns.log" 2>&1 &
  echo $! >"$HOST/service.pid"
  while [ "$(starts)" = "$before" ]; do kill -0 $!; sleep 0.1; done ;;
*)
  echo "the stand-in for systemctl does not know: $*" >&2
  exit 1 ;;
esac
"""


def install_programs(hosts: Path, server: Sequence[str]) -> None:
    """Write the programs of all hosts in the directory `hosts`; the service runs `server`."""
    for name in ("nsenter", "mount", "setsid", "flock", "rsync"):
        require_program(name)
    scripts = {
        "ssh": _SSH,
        "systemctl": _SYSTEMCTL.format(rrdns=shlex.join(server)),
        "rrdns": f'#!/bin/sh\nexec {shlex.join(RRDNS)} "$@"\n',
    }
    (hosts / "bin").mkdir()
    for name, text in scripts.items():
        (hosts / "bin" / name).write_text(text)
        (hosts / "bin" / name).chmod(0o755)


class Host:
    """A machine with rrdns; `etc` is its /etc/rrdns, and ssh reaches it as NAME.example.com."""

    def __init__(self, hosts: Path, name: str, network: Namespace, clock: Clock) -> None:
        self.name = name
        self.directory = hosts / name
        self.etc = self.directory / "etc"
        self._network = network
        self._env = {
            "PATH": f"{hosts}/bin:{os.environ['PATH']}",
            "LC_ALL": "C.UTF-8",
            "PYTHONPATH": str(ROOT),
            "HOSTS": str(hosts),
            "HOST": str(self.directory),
            **clock.env,
        }
        self._install()

    def _install(self) -> None:
        self.etc.mkdir(parents=True)
        (self.directory / "state/private").mkdir(parents=True)
        command = self._network.command("sh", "-c", _MOUNTS, "sh", str(self.directory))
        self._init = Background(command, self.directory / "init.log")
        self._init.wait_for_output("mounted")
        (self.directory / "init.pid").write_text(str(self._init.pid))

    @property
    def is_running(self) -> bool:
        """Whether the service was started, and not stopped since."""
        return (self.directory / "service.pid").exists()

    def path(self, absolute: str) -> Path:
        """Return the path by which the test reaches one of the host's files."""
        return Path(f"/proc/{self._init.pid}/root{absolute}")

    def run(self, script: str, *, check: bool = True) -> str:
        """Run a bash script as root, which stops at its first failure; return its output."""
        enter = ["nsenter", f"--target={self._init.pid}", "--mount", "--net"]
        done = subprocess.run(
            [*enter, "bash", "-euo", "pipefail", "-c", script],
            env=self._env,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=DEADLINE_SECONDS,
            check=False,
        )
        assert done.returncode == 0 or not check, f"on {self.name}: {script}\n{done.stdout}"
        return done.stdout

    def reinstall(self) -> None:
        """Lose the machine with all its files, and put a new one in its place."""
        self.kill()
        shutil.rmtree(self.etc)
        shutil.rmtree(self.directory / "state")
        self._install()

    def kill(self) -> None:
        """End all the host's processes."""
        if self.is_running:
            service = self.directory / "service.pid"
            with suppress(ProcessLookupError):
                os.killpg(int(service.read_text()), signal.SIGKILL)
            self.run("flock /run/service true")
            service.unlink()
        self._init.kill()
