"""`python unread.py COMMAND...` runs a command with its log going to a full, unread pipe."""

import os
import sys
from contextlib import suppress


def main(command: list[str]) -> None:
    """Execute the command. It inherits the pipe's read end too, so writes block but never fail."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with suppress(BlockingIOError):
        while True:
            os.write(writer, b"\n" * 4096)
    os.set_blocking(writer, True)
    os.set_inheritable(reader, True)
    os.dup2(writer, sys.stderr.fileno())
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(sys.argv[1:])
