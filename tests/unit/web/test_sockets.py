"""Tests the HTTP listening sockets: their addresses, socket files and permissions."""

import grp
import os
import socket
import stat
from pathlib import Path

import pytest
from support.machines.ports import free_port

from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import StartError
from rrdns.web.sockets import bind_tcp, bind_unix, tcp_endpoint


def refusal(path: Path, group: str | None = None) -> str:
    with pytest.raises(StartError) as caught:
        bind_unix(path, group)
    assert "\n" not in str(caught.value)
    return str(caught.value)


def connects(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as client:
        return client.connect_ex(str(path)) == 0


@pytest.mark.parametrize("address", ["127.0.0.1", pytest.param("::1", marks=pytest.mark.ipv6)])
def test_port_0_takes_a_free_one_and_reports_it(address: str) -> None:
    bound = bind_tcp(Endpoint(address, 0))
    endpoint = tcp_endpoint(bound)
    assert endpoint.address == address
    socket.create_connection((endpoint.address, endpoint.port)).close()
    bound.close()


def test_a_closed_port_takes_no_connection() -> None:
    port = free_port()
    bind_tcp(Endpoint("127.0.0.1", port)).close()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", port))


def test_a_busy_port_is_one_clear_line() -> None:
    bound = bind_tcp(Endpoint("127.0.0.1", 0))
    taken = tcp_endpoint(bound)
    with pytest.raises(StartError) as caught:
        bind_tcp(taken)
    assert str(caught.value) == (
        f"cannot serve HTTP on {taken}: another program is listening there; set server.http to"
        " another address and port, or to null to disable HTTP"
    )
    bound.close()


def test_an_address_that_the_machine_lacks_is_one_clear_line() -> None:
    with pytest.raises(StartError, match=r"192\.0\.2\.1:0: this machine has no such address"):
        bind_tcp(Endpoint("192.0.2.1", 0))


def test_the_control_socket_is_for_owner_and_group_and_leaves_with_the_server(
    tmp_path: Path,
) -> None:
    path = tmp_path / "control.sock"

    umask = os.umask(0)
    try:
        bound = bind_unix(path)
        assert os.umask(0) == 0
    finally:
        os.umask(umask)
    assert stat.S_IMODE(path.stat().st_mode) == 0o660
    assert connects(path)
    bound.close()
    assert not path.exists()


def test_a_group_is_set_by_its_name(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"
    own = grp.getgrgid(os.getgroups()[-1] if os.getgroups() else os.getgid())

    bound = bind_unix(path, own.gr_name)
    assert path.stat().st_gid == own.gr_gid
    bound.close()


def test_a_group_that_is_not_there_is_one_clear_line(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"

    assert refusal(path, "no-such-group") == (
        "server.control_group: there is no group no-such-group; create it, or set the key to null"
    )
    assert not path.exists()


def test_a_group_that_may_not_be_given_leaves_no_socket(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    name = grp.getgrgid(os.getgid()).gr_name
    path = tmp_path / "control.sock"

    def refuse(*_: object) -> None:
        raise PermissionError(1, "Operation not permitted")

    monkeypatch.setattr(os, "chown", refuse)

    assert "this user must be a member of server.control_group" in refusal(path, name)
    assert not path.exists()


def test_a_stale_socket_is_replaced(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as stale:
        stale.bind(str(path))

    bound = bind_unix(path)
    assert connects(path)
    bound.close()


def test_a_socket_that_another_server_answers_on_stays(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"

    bound = bind_unix(path)
    assert refusal(path) == (
        f"another server answers on the control socket {path};"
        " stop it, or set server.control to another path"
    )
    assert connects(path)
    bound.close()


def test_a_full_backlog_counts_as_an_answer(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"

    with (
        socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as busy,
        socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as first,
    ):
        busy.bind(str(path))
        busy.listen(0)
        first.connect(str(path))
        assert "another server answers" in refusal(path)


def test_a_file_in_the_way_is_not_removed(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"
    path.write_text("precious")

    assert "the path exists and is not a socket" in refusal(path)
    assert path.read_text() == "precious"


def test_an_unreachable_directory_is_not_called_missing(tmp_path: Path) -> None:
    (tmp_path / "loop").symlink_to("loop")
    assert "symbolic links" in refusal(tmp_path / "loop" / "control.sock")


def test_a_missing_directory_is_one_clear_line(tmp_path: Path) -> None:
    path = tmp_path / "missing" / "control.sock"

    assert refusal(path) == (
        f"cannot create the control socket {path}: there is no directory {path.parent};"
        " create it, or set server.control to another path"
    )


def test_a_path_too_long_for_a_socket_is_one_clear_line(tmp_path: Path) -> None:
    path = tmp_path / ("x" * 120)

    message = refusal(path)
    assert message.startswith(f"cannot create the control socket {path}: ")
    assert message.endswith("; set server.control to another path")


def test_the_socket_of_a_successor_stays(tmp_path: Path) -> None:
    path = tmp_path / "control.sock"

    bound = bind_unix(path)
    path.unlink()
    path.write_text("another's")
    bound.close()
    assert path.exists()
