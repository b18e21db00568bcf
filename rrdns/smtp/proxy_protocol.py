"""HAProxy's PROXY protocol header, versions 1 and 2.

A node behind a load balancer waits for this header before it sends its SMTP greeting.
"""

from typing import Final, NamedTuple

from rrdns.model.targets import ProxyProtocol

_SIGNATURE: Final = b"\r\n\r\n\0\r\nQUIT\n"
# Version 2 with the command LOCAL, which is meant for health checks and carries no addresses.
_LOCAL: Final = b"\x20\0\0\0"


class End(NamedTuple):
    """One end of a connection."""

    address: str
    port: int


def header(version: ProxyProtocol, ours: End, theirs: End) -> bytes:
    """Return the PROXY header to send first on a connection; b"" if the protocol is off."""
    if version is ProxyProtocol.V1:
        family = "TCP6" if ":" in ours.address else "TCP4"
        ends = f"{ours.address} {theirs.address} {ours.port} {theirs.port}"
        return f"PROXY {family} {ends}\r\n".encode("ascii")
    return _SIGNATURE + _LOCAL if version is ProxyProtocol.V2 else b""
