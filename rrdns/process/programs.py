"""Error messages for operator-configured commands that fail to start or exit abnormally."""

import errno
import signal
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

_FIRST_LINE_BYTES = 1 << 16


def why_not_started(words: Sequence[str], error: Exception) -> str:
    """Explain why a command could not be started.

    The system's error can mislead: ENOENT may refer to the interpreter in the script's first line.
    This function reads the script to find out, so it may block.
    """
    program = Path(words[0])
    code = getattr(error, "errno", None)
    if code == errno.ENOEXEC:
        return "its first line must name an interpreter, such as #!/bin/sh"
    if code == errno.ENOENT and program.is_file():
        with suppress(OSError), program.open("rb") as file:
            if file.readline(_FIRST_LINE_BYTES).endswith(b"\r\n"):
                return "it has Windows line endings (CRLF): save it with Unix line endings (LF)"
        return "the interpreter in its first line does not exist"
    return getattr(error, "strerror", None) or str(error)


def how_ended(code: int) -> str:
    """Describe a process's return code in words; a negative code means death by a signal."""
    return (
        f"was ended by {signal.Signals(-code).name}" if code < 0 else f"exited with status {code}"
    )
