"""Imitates systemd's socket activation: `python held_sockets.py DESCRIPTOR... -- COMMAND`."""

import fcntl
import os
import sys

FIRST = 3


def main(words: list[str]) -> None:
    """Renumber the descriptors as sd_listen_fds(3) expects, then exec the command."""
    end = words.index("--")
    # First duplicate the descriptors above the target range, so that dup2 overwrites none of them.
    above = [fcntl.fcntl(int(word), fcntl.F_DUPFD, FIRST + end) for word in words[:end]]
    for place, descriptor in enumerate(above, start=FIRST):
        os.dup2(descriptor, place)
    os.environ |= {"LISTEN_PID": str(os.getpid()), "LISTEN_FDS": str(end)}
    os.execvp(words[end + 1], words[end + 1 :])


if __name__ == "__main__":
    main(sys.argv[1:])
