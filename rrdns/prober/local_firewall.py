"""Finds out from the kernel whether packets to a peer leave this machine.

If a local firewall or a full queue drops a SYN, Linux reports no error to the caller of connect().
It tries again until the caller gives up. But it counts all tries, and also those that were sent.

If a local firewall rejects a SYN, the caller gets the error that a far machine would cause. But the
kernel keeps who sent an ICMP error. And a TCP reset of this machine's own comes over the loopback
interface, before connect() returns.
"""

import errno
import os
import socket
import struct
import sys
from array import array
from contextlib import suppress
from typing import Final

from rrdns.dns.client.own_addresses import is_local
from rrdns.health.watched import REFUSED_HERE

# struct tcp_info of linux/tcp.h, an ABI that only ever grows at its end: tcpi_state, tcpi_retrans
# (retransmissions under way), tcpi_total_retrans (tries of one).
_INFO: Final = struct.Struct("=B35xI60xI")
_SYN_SENT: Final = 2

# IPV6_RECVERR of ipv6(7). Over IPv4, Linux keeps the errors of connection attempts anyway.
_RECVERR: Final = 25
# struct sock_extended_err: origin, type, code; the address of the sender stands after it, at these
# places of a sockaddr.
_ERROR: Final = struct.Struct("=4xBBB9x")
_SENDERS: Final = {
    socket.AF_INET: slice(_ERROR.size + 4, _ERROR.size + 8),
    socket.AF_INET6: slice(_ERROR.size + 8, _ERROR.size + 24),
}
_ERROR_OCTETS: Final = 512
# Origin, type and code of "host unreachable": the kernel says so itself if nobody has the address.
_NOBODY_THERE: Final = frozenset({(2, 3, 1), (3, 1, 3)})

# SO_MEMINFO of socket(7): numbers, the ninth of which counts the packets that a filter dropped.
_MEMINFO: Final = 55
_NUMBERS: Final = struct.Struct("=9I")
# A program of linux/filter.h: load the index of the interface; if it is 1, which is always the
# loopback, drop the packet, else accept it.
_FAR_ONLY: Final = array(
    "B",
    struct.pack(
        "=HBBIHBBIHBBIHBBI",
        *(0x20, 0, 0, 0xFFFFF008),
        *(0x15, 0, 1, 1),
        *(0x06, 0, 0, 0),
        *(0x06, 0, 0, 0xFFFFFFFF),
    ),
)
_ATTACH_FILTER: Final = 26


def is_held_back(sock: socket.socket) -> bool:
    """Return whether this machine let out no packet of a connection attempt.

    This is known only after the kernel's first retransmission, a second after the first try. Before
    that, and if the kernel does not report it, the result is False.
    """
    if sys.platform != "linux":
        return False
    try:
        info = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _INFO.size)
    except OSError:
        return False
    if len(info) < _INFO.size:
        return False
    state, under_way, tried = _INFO.unpack(info)
    return bool(state == _SYN_SENT and tried and not under_way)


def keep_errors(sock: socket.socket, *, keep: bool) -> None:
    """Have the kernel keep who reports errors over IPv6, for `refusal`.

    To be ended once connected: from then on, an error that may pass would end the connection.
    """
    if sys.platform == "linux":
        sock.setsockopt(socket.IPPROTO_IPV6, _RECVERR, keep)


def refusal(sock: socket.socket, number: int, peer: tuple[str, int]) -> OSError:
    """Return the error of a connection attempt that failed with a number of `errno`.

    ECOMM: this machine refused by itself. Any error that another one reported is about the way to
    the peer, whatever its number.
    """
    error = OSError(number, os.strerror(number))
    if sys.platform != "linux":
        return error
    with suppress(OSError, struct.error, ValueError):
        _, ((_, _, told), *_), *_ = sock.recvmsg(0, _ERROR_OCTETS, socket.MSG_ERRQUEUE)
        sender = socket.inet_ntop(sock.family, told[_SENDERS[sock.family]])
        is_vague = _ERROR.unpack_from(told) in _NOBODY_THERE
        if is_local(sender) and (not is_vague or _is_refused_here(peer)):
            return OSError(errno.ECOMM, REFUSED_HERE)
        return OSError(errno.EHOSTUNREACH, error.strerror)
    if number == errno.ECONNREFUSED and not is_local(peer[0]) and _is_refused_here(peer):
        return OSError(errno.ECOMM, REFUSED_HERE)
    return error


def _is_refused_here(peer: tuple[str, int]) -> bool:
    """Try to connect once more; return whether this machine itself refuses that at once."""
    family = socket.AF_INET6 if ":" in peer[0] else socket.AF_INET
    with suppress(OSError), socket.socket(family, socket.SOCK_STREAM) as sock:
        sock.setblocking(False)
        if family == socket.AF_INET6:
            keep_errors(sock, keep=True)
        program = struct.pack("HP", len(_FAR_ONLY) // 8, _FAR_ONLY.buffer_info()[0])
        sock.setsockopt(socket.SOL_SOCKET, _ATTACH_FILTER, program)
        sock.connect_ex(peer)
        if _NUMBERS.unpack(sock.getsockopt(socket.SOL_SOCKET, _MEMINFO, _NUMBERS.size))[8]:
            return True
        return bool(sock.recvmsg(0, _ERROR_OCTETS, socket.MSG_ERRQUEUE)[1])
    return False
