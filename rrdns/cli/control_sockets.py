"""Finds the control sockets of the rrdns servers on this machine through /proc."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

_LISTENING = "00010000"  # the flag SO_ACCEPTCON in /proc/net/unix


def control_sockets(processes: Path = Path("/proc")) -> Iterator[str]:
    """Yield the paths of the Unix sockets on which rrdns servers listen, even deleted ones.

    Users see only their own servers; root sees all.
    """
    for process in processes.glob("[0-9]*"):
        with suppress(OSError):
            words = (process / "cmdline").read_bytes().split(b"\0")
            if b"serve" in words and any(b"rrdns" in word for word in words):
                open_files = {str(file.readlink()) for file in (process / "fd").iterdir()}
                for line in (process / "net/unix").read_text(errors="surrogateescape").splitlines():
                    # The columns of /proc/net/unix: number, references, protocol, flags, type,
                    # state, inode, path.
                    fields = line.split(maxsplit=7)
                    is_listening = len(fields) == 8 and fields[3] == _LISTENING
                    if is_listening and f"socket:[{fields[6]}]" in open_files:
                        yield fields[7]
