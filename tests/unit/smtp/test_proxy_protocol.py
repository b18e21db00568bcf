"""The header bytes of HAProxy's PROXY protocol."""

import pytest

from rrdns.model.targets import ProxyProtocol
from rrdns.smtp.proxy_protocol import End, header


@pytest.mark.parametrize(
    ("version", "address", "octets"),
    [
        (ProxyProtocol.NONE, "192.0.2.53", b""),
        (ProxyProtocol.V1, "192.0.2.53", b"PROXY TCP4 192.0.2.53 192.0.2.53 4711 25\r\n"),
        (ProxyProtocol.V1, "2001:db8::53", b"PROXY TCP6 2001:db8::53 2001:db8::53 4711 25\r\n"),
        (ProxyProtocol.V2, "192.0.2.53", b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"),
    ],
)
def test_the_header(version: ProxyProtocol, address: str, octets: bytes) -> None:
    assert header(version, End(address, 4711), End(address, 25)) == octets
