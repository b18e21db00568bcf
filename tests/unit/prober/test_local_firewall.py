"""What the kernel knows about packets that never left this machine."""

import errno
import socket
import struct
import sys

import pytest

from rrdns.prober.local_firewall import is_held_back, refusal

NOT_FOR_TCP = ("255.255.255.255", 25)


def info(state: int, under_way: int, tried: int) -> bytes:
    return struct.pack("=B35xI60xI", state, under_way, tried)


@pytest.mark.parametrize(
    ("told", "held_back"),
    [
        (info(2, 0, 0), False),
        (info(2, 0, 1), True),
        (info(2, 1, 1), False),
        (info(1, 0, 1), False),
        (b"short", False),
        (OSError("no"), False),
    ],
)
def test_what_the_kernel_tells(told: bytes | OSError, held_back: bool) -> None:
    class Socket(socket.socket):
        def getsockopt(self, *_: object) -> bytes:  # type: ignore[override]
            if isinstance(told, OSError):
                raise told
            return told

    with Socket() as sock:
        assert is_held_back(sock) is held_back


def test_elsewhere_nothing_is_told(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "platform", "freebsd")
    with socket.socket() as sock:
        assert not is_held_back(sock)


def told_by(sender: str, kind: int, code: int) -> bytes:
    """Return what the kernel keeps of an ICMP error (struct sock_extended_err, and a sockaddr)."""
    if ":" in sender:
        place = struct.pack("=HHI16sI", socket.AF_INET6, 0, 0, socket.inet_pton(10, sender), 0)
        return struct.pack("=I4B2I", errno.EACCES, 3, kind, code, 0, 0, 0) + place
    place = struct.pack("=HH4s8x", socket.AF_INET, 0, socket.inet_aton(sender))
    return struct.pack("=I4B2I", errno.EACCES, 2, kind, code, 0, 0, 0) + place


@pytest.mark.parametrize(
    ("told", "number"),
    [
        (told_by("127.0.0.1", 3, 3), errno.ECOMM),
        (told_by("::1", 1, 1), errno.ECOMM),
        # Nobody has the address: this kernel asked in vain.
        (told_by("127.0.0.1", 3, 1), errno.EHOSTUNREACH),
        (told_by("::1", 1, 3), errno.EHOSTUNREACH),
        # A router, or the node's own firewall: no trouble of ours, whatever the number.
        (told_by("192.0.2.1", 3, 13), errno.EHOSTUNREACH),
        (told_by("2001:db8::1", 1, 1), errno.EHOSTUNREACH),
        (None, errno.EACCES),
    ],
)
def test_who_refused(told: bytes | None, number: int) -> None:
    class Socket(socket.socket):
        def recvmsg(self, *_: object) -> object:  # type: ignore[override]
            if told is None:
                raise BlockingIOError
            return b"", [(0, 0, told)], 0, None

    with Socket(socket.AF_INET6 if told and len(told) > 40 else socket.AF_INET) as sock:
        error = refusal(sock, errno.EACCES, NOT_FOR_TCP)
    assert error.errno == number
