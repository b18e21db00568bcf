"""Sends UDP datagrams that an ordinary socket cannot, such as those with a wrong checksum."""

import socket
import struct

from support.machines.gvisor import skip_in_gvisor
from support.machines.programs import missing

# Linux verifies the checksum of a datagram of up to 76 bytes on arrival in any case.
_PAYLOAD = bytes(100)


def raw_socket(family: socket.AddressFamily = socket.AF_INET) -> socket.socket:
    """Return a raw UDP socket; the test is skipped where there are none."""
    skip_in_gvisor("raw sockets")
    try:
        return socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_UDP)
    except PermissionError:
        missing("raw sockets need CAP_NET_RAW")


def raw_datagram(source_port: int, port: int, payload: bytes, checksum: int = 0) -> bytes:
    """Return a datagram with its UDP header; over IPv4, a checksum of 0 means none."""
    return struct.pack("!4H", source_port, port, 8 + len(payload), checksum) + payload


def send_damaged(raw: socket.socket, source_port: int, address: str, port: int) -> None:
    """Send a datagram with a wrong checksum to 127.0.0.1 or ::1."""
    # The complements cancel the ports in the sum, so that no port makes the checksum right.
    payload = struct.pack("!2H", 0xFFFF - source_port, 0xFFFF - port) + _PAYLOAD
    raw.sendto(raw_datagram(source_port, port, payload, 0xBAD), (address, 0))
