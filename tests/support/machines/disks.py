"""Small disks that a test can fill up, or make read-only."""

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from support.machines.programs import missing, require_program
from support.waiting import DEADLINE_SECONDS, wait_until


class Disk:
    """A file system in memory, mounted at `path`."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._ballast = path / "ballast"

    def fill(self) -> None:
        """Fill the disk until no byte is free."""
        with (
            self._ballast.open("ab", buffering=0) as file,
            contextlib.suppress(OSError),
        ):
            while file.write(bytes(512)):
                pass

    def free(self) -> None:
        """Undo `fill`."""
        self._ballast.unlink()

    def set_writable(self, writable: bool) -> None:
        """Remount the disk read-write or read-only, retrying while a file is open for writing."""
        option = "rw" if writable else "ro"
        command = ["mount", "-o", f"remount,{option}", str(self.path)]
        wait_until(
            lambda: (
                subprocess.run(
                    command, capture_output=True, check=False, timeout=DEADLINE_SECONDS
                ).returncode
                == 0
            ),
            60,
            f"{self.path} becomes {option}",
        )


@contextlib.contextmanager
def disk(path: Path) -> Iterator[Disk]:
    """Mount a disk of 64 KiB; the test is skipped where that is not allowed."""
    require_program("mount")
    path.mkdir()
    command = ["mount", "-t", "tmpfs", "-o", "size=64k,mode=0755", "rrdns-test", str(path)]
    mounted = subprocess.run(
        command, capture_output=True, text=True, check=False, timeout=DEADLINE_SECONDS
    )
    if mounted.returncode != 0:
        missing(f"mounting a disk needs root (CAP_SYS_ADMIN): {mounted.stderr.strip()}")
    try:
        yield Disk(path)
    finally:
        # Unmount lazily, so that the mount goes away even if a process still uses it.
        subprocess.run(["umount", "--lazy", str(path)], check=True, timeout=DEADLINE_SECONDS)
        os.rmdir(path)  # noqa: PTH106
