"""Checks for IPv6, which many containers lack; a test treats it like a missing program."""

import socket

from support.machines.programs import missing


def has_ipv6() -> bool:
    """Return whether the loopback interface has the address ::1."""
    try:
        with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as sock:
            sock.bind(("::1", 0))
    except OSError:
        return False
    return True


def require_ipv6() -> None:
    """Skip the test unless it can use ::1; the mark `ipv6` calls this."""
    if not has_ipv6():
        missing("the loopback interface has no IPv6 address (::1)")


def require_ipv6_sockets() -> None:
    """Skip the test if the kernel has no IPv6 at all; the mark `ipv6_sockets` calls this.

    That is enough for a test in a new network namespace, which has its own ::1.
    """
    try:
        socket.socket(socket.AF_INET6, socket.SOCK_DGRAM).close()
    except OSError:
        missing("the kernel does not support IPv6")
