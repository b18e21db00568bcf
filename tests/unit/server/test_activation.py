import logging
import socket
from pathlib import Path

import pytest

from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import StartError
from rrdns.server import activation
from rrdns.server.activation import has_socket_unit, match_sockets, open_sockets


def test_the_first_socket_unit_counts_unless_it_is_masked(tmp_path: Path) -> None:
    own, shipped = tmp_path / "etc", tmp_path / "usr"
    own.mkdir()
    shipped.mkdir()
    assert not has_socket_unit([own, shipped])
    (shipped / "rrdns.socket").write_text("[Socket]\n")
    assert has_socket_unit([own, shipped])
    # Mask the unit as `systemctl mask` does, with a symlink to /dev/null.
    (own / "rrdns.socket").symlink_to("/dev/null")
    assert not has_socket_unit([own, shipped])


@pytest.mark.parametrize(
    ("family", "listen", "cause"),
    [
        (socket.AF_INET, [Endpoint("192.0.2.1", 53)], "no udp and tcp socket"),
        (socket.AF_INET, [], "not in server.listen"),
        (socket.AF_UNIX, [], "cannot serve DNS"),
    ],
)
def test_a_mismatch_advises_a_drop_in(family, listen, cause):
    advice = f"{cause}.*`rrdns check-config`.*`systemctl edit rrdns.socket`.*FreeBind=yes"
    with socket.socket(family) as passed, pytest.raises(StartError, match=advice):
        match_sockets(listen, [passed])


def test_the_socket_unit_must_match_before_it_is_enabled(monkeypatch, caplog):
    monkeypatch.setenv("NOTIFY_SOCKET", "unused")
    monkeypatch.setattr(activation, "has_socket_unit", lambda: True)
    with caplog.at_level(logging.INFO, "rrdns.server"):
        (bound,) = open_sockets([Endpoint("127.0.0.1", 0)], 1)
    bound.close()
    (message,) = (each for each in caplog.messages if "event=sockets_not_held" in each)
    assert message.index("install.md#listen-on-specific-addresses") < message.index("systemctl")
