"""Tests the detection of packets that this machine's own firewall dropped or rejected."""

import errno
import socket
import struct
import sys
from unittest.mock import Mock

import pytest

from rrdns.prober.local_firewall import _is_refused_here, is_held_back, refusal

NOT_FOR_TCP = ("255.255.255.255", 25)


def info(state: int, under_way: int, tried: int) -> bytes:
    return struct.pack("=B35xI60xI", state, under_way, tried)


@pytest.mark.parametrize(
    ("kernel_data", "held_back"),
    [
        (info(2, 0, 0), False),
        (info(2, 0, 1), True),
        (info(2, 1, 1), False),
        (info(1, 0, 1), False),
        (b"short", False),
        (OSError("no"), False),
    ],
)
def test_kernel_reports(kernel_data: bytes | OSError, held_back: bool) -> None:
    class Socket(socket.socket):
        def getsockopt(self, *_: object) -> bytes:  # type: ignore[override]
            if isinstance(kernel_data, OSError):
                raise kernel_data
            return kernel_data

    with Socket() as sock:
        assert is_held_back(sock) is held_back


def test_elsewhere_nothing_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "platform", "freebsd")
    with socket.socket() as sock:
        assert not is_held_back(sock)


def icmp_error_from(sender: str, kind: int, code: int) -> bytes:
    """Return an ICMP error as the kernel queues it: struct sock_extended_err and a sockaddr."""
    if ":" in sender:
        place = struct.pack("=HHI16sI", socket.AF_INET6, 0, 0, socket.inet_pton(10, sender), 0)
        return struct.pack("=I4B2I", errno.EACCES, 3, kind, code, 0, 0, 0) + place
    place = struct.pack("=HH4s8x", socket.AF_INET, 0, socket.inet_aton(sender))
    return struct.pack("=I4B2I", errno.EACCES, 2, kind, code, 0, 0, 0) + place


@pytest.mark.parametrize(
    ("kernel_data", "number"),
    [
        (icmp_error_from("127.0.0.1", 3, 3), errno.ECOMM),
        pytest.param(icmp_error_from("::1", 1, 1), errno.ECOMM, marks=pytest.mark.ipv6),
        # "Host unreachable" from the local kernel means that ARP or neighbor discovery failed, so
        # it is not a local error.
        (icmp_error_from("127.0.0.1", 3, 1), errno.EHOSTUNREACH),
        pytest.param(
            icmp_error_from("::1", 1, 3), errno.EHOSTUNREACH, marks=pytest.mark.ipv6_sockets
        ),
        # An ICMP error from a router or from the node's firewall is not a local error, whatever the
        # errno.
        (icmp_error_from("192.0.2.1", 3, 13), errno.EHOSTUNREACH),
        pytest.param(
            icmp_error_from("2001:db8::1", 1, 1), errno.EHOSTUNREACH, marks=pytest.mark.ipv6_sockets
        ),
        (None, errno.EACCES),
    ],
)
def test_local_and_remote_refusals_are_distinguished(
    kernel_data: bytes | None, number: int
) -> None:
    class Socket(socket.socket):
        def recvmsg(self, *_: object) -> object:  # type: ignore[override]
            if kernel_data is None:
                raise BlockingIOError
            return b"", [(0, 0, kernel_data)], 0, None

    with Socket(
        socket.AF_INET6 if kernel_data and len(kernel_data) > 40 else socket.AF_INET
    ) as sock:
        error = refusal(sock, errno.EACCES, NOT_FOR_TCP, lambda _: None)
    assert error.errno == number


@pytest.mark.parametrize(
    ("filter_error", "drops", "icmp_errors", "is_local"),
    [
        (None, 1, [], True),
        (PermissionError, 0, [(0, 0, icmp_error_from("127.0.0.1", 3, 1))], True),
        (PermissionError, 0, [], False),
        # The firewall of a node in a local container also replies before connect() returns.
        (PermissionError, 0, [(0, 0, icmp_error_from("192.0.2.1", 3, 3))], False),
        (None, 0, [(0, 0, icmp_error_from("192.0.2.1", 3, 3))], False),
        # Without the filter, a dropped packet need not have come from this machine.
        (PermissionError, 1, [], False),
    ],
)
def test_only_detecting_a_reset_needs_the_filter(
    monkeypatch, filter_error, drops, icmp_errors, is_local
):
    class Socket(socket.socket):
        setsockopt = Mock(side_effect=filter_error)
        connect_ex = Mock()
        getsockopt = Mock(return_value=struct.pack("=32xI", drops))
        recvmsg = Mock(return_value=(b"", icmp_errors, 0, None))

    monkeypatch.setattr(socket, "socket", Socket)
    assert _is_refused_here(NOT_FOR_TCP, lambda _: None) is is_local
