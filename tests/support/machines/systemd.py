"""A container with systemd as PID 1, in its own namespaces.

It sees the files of the host or of another root directory. Its changes are discarded when it ends.
"""

import os
import shlex
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from support.machines.processes import Background
from support.machines.programs import missing, require_namespaces, require_program
from support.waiting import DEADLINE_SECONDS, wait_until

_BOOT = r"""
set -e
mount --make-rprivate /
mount -t tmpfs tmpfs "$2"
mkdir "$2/upper" "$2/work" "$2/root"
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
cd "$2/root"
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
# On a file system without ID-mapped mounts, systemd 257 would treat state directories as 252 does.
mkdir -p var/lib/private
mount -t tmpfs -o mode=700 tmpfs var/lib/private
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
for name in null zero full random urandom tty; do
  touch "dev/$name"
  mount --bind "/dev/$name" "dev/$name"
done
# Nothing of this machine is new to its copy: no caches are made, nor with a package.
touch etc/.updated var/.updated
rm -f var/lib/man-db/auto-update
# Nor does it empty its copy of a directory that may be full.
mkdir -p etc/tmpfiles.d
ln -sf /dev/null etc/tmpfiles.d/tmp.conf
ln -s /proc/self/fd dev/fd
shift 2
while [ $# -gt 0 ]; do
  mkdir -p ".$1"
  mount --bind -o ro "$2" ".$1"
  shift 2
done
ip link set lo up
mkdir run/old
pivot_root . run/old
umount -l /run/old
# No services of this machine: what the test needs, it starts.
exec env -i container=docker PATH=/usr/sbin:/usr/bin:/sbin:/bin \
  /lib/systemd/systemd --unit=sysinit.target --log-target=console
"""


class Machine:
    """A running systemd container; `init` is the host's process ID of its PID 1."""

    def __init__(self, init: int) -> None:
        self.init = init

    def command(self, *words: str) -> list[str]:
        """Return the command line that runs `words` in the machine."""
        return ["nsenter", f"--target={self.init}", "--all", *words]

    def run(self, *words: str, good: bool = True) -> str:
        """Run a command and return its output; if `good`, assert that it succeeds."""
        environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive"}
        done = subprocess.run(
            self.command(*words),
            capture_output=True,
            text=True,
            check=False,
            env=environment,
            timeout=DEADLINE_SECONDS,
        )
        said = done.stdout + done.stderr
        assert done.returncode == 0 or not good, f"{shlex.join(words)}: {said}\n{self._journal()}"
        return said

    def path(self, path: str) -> Path:
        """Return the host path of a file in the container."""
        return Path(f"/proc/{self.init}/root{path}")

    def _journal(self) -> str:
        command = self.command("journalctl", "--no-pager", "--lines=40")
        return subprocess.run(
            command, capture_output=True, text=True, check=False, timeout=DEADLINE_SECONDS
        ).stdout


@contextmanager
def systemd_machine(
    directory: Path, root: Path = Path("/"), mounts: Mapping[str, Path] = frozendict()
) -> Iterator[Machine]:
    """Boot a machine whose files are those below `root`, and end it afterwards.

    `mounts` maps paths in the machine to directories of the host, which it can then read there.
    """
    require_program("nsenter")
    require_program("systemd-analyze")
    require_namespaces()
    group = _control_group()
    mount = directory / "machine"
    mount.mkdir()
    pairs = [str(path) for pair in mounts.items() for path in pair]
    boot = shlex.join(["sh", "-c", _BOOT, "sh", str(root), str(mount), *pairs])
    unshare = "unshare --mount --pid --uts --ipc --net --cgroup --fork --kill-child"
    script = f"echo $$ >{group}/cgroup.procs; exec {unshare} {boot}"
    outer = Background(["sh", "-c", script], directory / "console.log")
    try:
        init = wait_until(lambda: _booted(outer), 60, "systemd has booted")
        yield Machine(init)
    finally:
        # Killing the outer process ends the container's PID 1, and with it all its processes.
        outer.kill()
        wait_until(lambda: _remove(group), 20, "the machine's processes have ended")


def _booted(outer: Background) -> int:
    """Return the host's process ID of the container's systemd once it has booted, else 0."""
    assert outer.process.poll() is None, outer.output
    children = Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text().split()
    if not children:
        return 0
    machine = Machine(int(children[0]))
    state = machine.command("systemctl", "is-active", "sysinit.target")
    done = subprocess.run(state, capture_output=True, check=False, timeout=DEADLINE_SECONDS)
    return machine.init if done.returncode == 0 else 0


def _control_group() -> Path:
    """Create a cgroup for the container; its systemd creates its own cgroups below it."""
    mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
    found = next((Path(fields[1]) for fields in mounts if fields[2] == "cgroup2"), None)
    if found is None:
        missing("control groups of version 2 are not mounted")
    group = found / f"rrdns-test-{os.getpid()}"
    group.mkdir()
    return group


def _remove(group: Path) -> bool:
    try:
        for path, _, _ in os.walk(group, topdown=False):
            Path(path).rmdir()
    except OSError:
        return False
    return True
