import errno
import logging
import select
import socket
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, suppress

import pytest
from support.machines.gvisor import skip_in_gvisor
from support.machines.netns import namespace
from support.machines.ports import free_port
from support.machines.programs import without_root_privileges
from support.machines.segment import segment
from support.servers.serving import run
from support.waiting import DEADLINE_SECONDS, wait_until
from support.wire.raw_udp import raw_socket, send_damaged

from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import StartError
from rrdns.model.targets import Family
from rrdns.server import sockets
from rrdns.server.sockets import BoundSockets, bind_all


@pytest.fixture
def bind() -> Iterator[Callable[..., list[BoundSockets]]]:
    """A wrapper of `bind_all` that closes the sockets after the test."""
    all_bound: list[BoundSockets] = []

    def bind_them(*endpoints: Endpoint, udp_sockets: int = 1) -> list[BoundSockets]:
        all_bound.extend(bind_all(endpoints, udp_sockets))
        return all_bound

    yield bind_them
    for pair in all_bound:
        pair.close()


def is_free(kind: int, port: int, address: str = "127.0.0.1") -> bool:
    with closing(socket.socket(socket.AF_INET, kind)) as probe:
        try:
            probe.bind((address, port))
        except OSError:
            return False
    return True


def test_port_0_is_one_free_port_for_both(bind: Callable[..., list[BoundSockets]]) -> None:
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    assert pair.udp[0].getsockname() == pair.tcp.getsockname() == tuple(pair.endpoint[:2])
    assert pair.endpoint.port
    assert pair.family is Family.IPV4
    assert not pair.wildcard
    assert not pair.tcp.getblocking()


@pytest.mark.ipv6_sockets
def test_ipv6_sockets_leave_ipv4_alone(bind: Callable[..., list[BoundSockets]]) -> None:
    port = free_port()
    first, second = bind(Endpoint("0.0.0.0", port), Endpoint("::", port))
    assert first.wildcard
    assert second.wildcard
    assert second.family is Family.IPV6
    for sock in (*second.udp, second.tcp):
        assert sock.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)


def test_the_receive_buffer_is_large(bind: Callable[..., list[BoundSockets]]) -> None:
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    with closing(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as plain:
        default = plain.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
    assert pair.udp[0].getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF) >= default


# A wildcard address, its protocol level, and its options for path MTU discovery and packet info.
both_families = pytest.mark.parametrize(
    ("address", "level", "mtu_discover", "packet_info"),
    [
        ("0.0.0.0", socket.IPPROTO_IP, 10, 8),
        pytest.param("::", socket.IPPROTO_IPV6, 23, 49, marks=pytest.mark.ipv6_sockets),
    ],
)


@both_families
def test_udp_sockets_ignore_the_path_mtu(bind, address, level, mtu_discover, packet_info):
    skip_in_gvisor("IP_PMTUDISC_OMIT")
    (pair,) = bind(Endpoint(address, 0))
    with socket.socket(pair.tcp.family, socket.SOCK_DGRAM) as held:
        sockets.prepare_held(held, pair.tcp, pair.family, wildcard=True)
        for udp in (*pair.udp, held):
            assert udp.getsockopt(level, mtu_discover) == 5  # IP_PMTUDISC_OMIT
            assert udp.getsockopt(level, packet_info)


@both_families
@pytest.mark.parametrize("code", [errno.EOPNOTSUPP, errno.ENOPROTOOPT, errno.EPERM, errno.ENOMEM])
def test_a_refused_mtu_option_or_filter_does_not_prevent_the_start(
    bind, monkeypatch, address, level, mtu_discover, packet_info, code
):
    set_option = socket.socket.setsockopt

    def refusing(sock, *option):
        if option[:2] in ((level, mtu_discover), (socket.SOL_SOCKET, sockets._SO_ATTACH_FILTER)):
            raise OSError(code, "refused")
        set_option(sock, *option)

    monkeypatch.setattr(socket.socket, "setsockopt", refusing)
    (pair,) = bind(Endpoint(address, 0))
    assert pair.udp[0].getsockopt(level, packet_info)


both_loopbacks = pytest.mark.parametrize(
    "address", ["127.0.0.1", pytest.param("::1", marks=pytest.mark.ipv6)]
)


@both_loopbacks
def test_a_held_socket_does_not_queue_damaged_datagrams(bind, address):
    (pair,) = bind(Endpoint(address, 0))
    family = pair.tcp.family
    with raw_socket(family) as raw, socket.socket(family, socket.SOCK_DGRAM) as held:
        held.bind((address, 0))
        sockets.prepare_held(held, pair.tcp, pair.family, wildcard=False)
        send_damaged(raw, pair.endpoint.port, *held.getsockname()[:2])
        # The last counter of SO_MEMINFO is that of dropped packets.
        wait_until(lambda: any(held.getsockopt(socket.SOL_SOCKET, 55, 36)[-4:]), 60, "the drop")
        pair.udp[0].sendto(bytes(60_000), held.getsockname())
        held.settimeout(DEADLINE_SECONDS)
        assert held.recv(65_535) == bytes(60_000)


@both_loopbacks
@pytest.mark.parametrize(
    ("before_kib", "wmem_max_kib", "after_kib"),
    [
        (208, 4096, 512),
        (208, 208, 416),
        (512, 208, 512),
        (208, 64, 208),
        (8192, 4096, 8192),
        pytest.param(208, None, 208, id="refused"),
    ],
)
def test_a_held_send_buffer_grows_but_never_shrinks(
    bind, monkeypatch, address, before_kib, wmem_max_kib, after_kib
):
    # A test cannot set net.core.wmem_max, which all network namespaces share.
    class Socket(socket.socket):
        send_bytes = 208 << 10

        def setsockopt(self, level, option, value):
            if (level, option) == (socket.SOL_SOCKET, socket.SO_SNDBUF):
                if wmem_max_kib is None:
                    raise PermissionError
                self.send_bytes = 2 * min(value, wmem_max_kib << 10)

        def getsockopt(self, *_):
            return self.send_bytes

    (pair,) = bind(Endpoint(address, 0))
    monkeypatch.setattr(socket, "socket", Socket)
    with Socket(pair.tcp.family, socket.SOCK_DGRAM) as held:
        held.send_bytes = before_kib << 10
        sockets.prepare_held(held, pair.tcp, pair.family, wildcard=False)
        assert held.send_bytes == after_kib << 10


def test_replies_that_wait_for_a_dead_neighbour_do_not_block_other_replies(bind):
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    with (
        segment({"server": ["10.30.0.1/24"]}) as machines,
        machines["server"].open_socket(socket.AF_INET, socket.SOCK_DGRAM) as held,
    ):
        held.bind(("10.30.0.1", 53))
        sockets.prepare_held(held, pair.tcp, pair.family, wildcard=False)
        for _ in range(2000):
            with suppress(BlockingIOError):
                held.sendto(bytes(100), ("10.30.0.2", 53))
        held.sendto(b"reply", held.getsockname())
        held.settimeout(DEADLINE_SECONDS)
        assert held.recv(100) == b"reply"


DETACH_FILTERS = """
import socket, sys
from rrdns.server.sockets import Endpoint, bind_all, prepare_held

(pair,) = bind_all([Endpoint(sys.argv[1], 0)], 2)
held = socket.socket(pair.tcp.family, socket.SOCK_DGRAM)
prepare_held(held, pair.tcp, pair.family, wildcard=False)
for udp in (*pair.udp, held):
    udp.setsockopt(socket.SOL_SOCKET, 27, 0)  # SO_DETACH_FILTER fails if there is no filter.
"""


@both_loopbacks
def test_every_udp_socket_gets_its_filter_without_capabilities(address):
    skip_in_gvisor("socket filters")
    done = run([*without_root_privileges(), sys.executable, "-c", DETACH_FILTERS, address])
    assert done.returncode == 0, done.stderr


def test_a_connection_has_small_buffers_and_sends_at_once(
    bind: Callable[..., list[BoundSockets]],
) -> None:
    skip_in_gvisor("inheritance of TCP_NODELAY and SO_SNDBUF by accepted connections")
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    with socket.create_connection(pair.tcp.getsockname()):
        wait_until(lambda: select.select([pair.tcp], [], [], 0)[0], 20, "the connection")
        connection, _ = pair.tcp.accept()
        with connection:
            assert connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
            # Small socket buffers limit the memory that unread queries and replies can take.
            for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
                assert connection.getsockopt(socket.SOL_SOCKET, option) <= 64 * 1024


def test_without_the_privilege_the_buffer_has_the_kernels_limit(
    bind: Callable[..., list[BoundSockets]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sockets, "_SO_RCVBUFFORCE", -1)
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    assert pair.udp[0].getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF) > 0


@pytest.mark.parametrize("kind", [socket.SOCK_STREAM, socket.SOCK_DGRAM])
def test_a_busy_port_is_one_line_and_leaves_nothing_bound(kind: int) -> None:
    with closing(socket.socket(socket.AF_INET, kind)) as owner:
        port, other = free_port(), free_port()
        owner.bind(("127.0.0.1", port))
        if kind == socket.SOCK_STREAM:
            owner.listen()
        with pytest.raises(StartError) as refused:
            bind_all([Endpoint("127.0.0.1", other), Endpoint("127.0.0.1", port)])
        assert str(refused.value) == (
            f"cannot listen on 127.0.0.1:{port}: the port is in use by another server; stop that"
            " one, or choose another address or port in server.listen (under systemd, follow"
            " docs/install.md#listen-on-specific-addresses)"
        )
        rest = socket.SOCK_DGRAM if kind == socket.SOCK_STREAM else socket.SOCK_STREAM
        assert is_free(rest, port)
        assert is_free(socket.SOCK_STREAM, other)
        assert is_free(socket.SOCK_DGRAM, other)


def test_a_second_server_on_the_same_port_is_reported(
    bind: Callable[..., list[BoundSockets]],
) -> None:
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    with pytest.raises(StartError, match="the port is in use by another server"):
        bind_all([pair.endpoint])


def test_several_udp_sockets_share_a_port_that_no_other_server_gets(
    bind: Callable[..., list[BoundSockets]],
) -> None:
    (pair,) = bind(Endpoint("127.0.0.1", 0), udp_sockets=3)
    assert {sock.getsockname() for sock in (*pair.udp, pair.tcp)} == {pair.endpoint[:2]}
    assert len(pair.udp) == 3
    for udp_sockets in (1, 3):
        with pytest.raises(StartError, match="the port is in use by another server"):
            bind_all([pair.endpoint], udp_sockets)
    assert not is_free(socket.SOCK_DGRAM, pair.endpoint.port)


def test_every_udp_socket_gets_queries(bind: Callable[..., list[BoundSockets]]) -> None:
    (pair,) = bind(Endpoint("127.0.0.1", 0), udp_sockets=2)
    silent = set(pair.udp)
    # The kernel picks the UDP socket by the client's source port, so use many different ports.
    for _ in range(1000):
        with closing(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as asker:
            asker.sendto(b"x", pair.endpoint[:2])
        silent -= {sock for sock in silent if select.select([sock], [], [], 0)[0]}
        if not silent:
            return
    raise AssertionError(f"{len(silent)} of 2 sockets got nothing")


def failing(monkeypatch: pytest.MonkeyPatch, *codes: int) -> Callable[[], list[int]]:
    """Make bind fail with each errno in turn, then succeed.

    Returns a function that lists the errnos that have not been used yet.
    """
    left = list(codes)
    real = sockets._bind

    def bind_one(endpoint: Endpoint, udp_sockets: int) -> BoundSockets:
        if left:
            code = left.pop(0)
            raise OSError(code, f"error {code}")
        return real(endpoint, udp_sockets)

    monkeypatch.setattr(sockets, "_bind", bind_one)
    return lambda: left


def test_a_port_0_whose_twin_is_taken_is_tried_again(
    bind: Callable[..., list[BoundSockets]], monkeypatch: pytest.MonkeyPatch
) -> None:
    left = failing(monkeypatch, *[errno.EADDRINUSE] * 3)
    (pair,) = bind(Endpoint("127.0.0.1", 0))
    assert pair.endpoint.port
    assert not left()


def test_a_port_that_was_written_is_tried_once(monkeypatch: pytest.MonkeyPatch) -> None:
    left = failing(monkeypatch, *[errno.EADDRINUSE] * 2)
    with pytest.raises(StartError, match="in use"):
        bind_all([Endpoint("127.0.0.1", 5399)])
    assert len(left()) == 1


def test_when_no_port_is_free_it_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    failing(monkeypatch, *[errno.EADDRINUSE] * 100)
    with pytest.raises(StartError, match="in use"):
        bind_all([Endpoint("127.0.0.1", 0)])


@pytest.mark.parametrize(
    ("code", "port", "words"),
    [
        (errno.EADDRINUSE, 53, "often systemd-resolved: set DNSStubListener=no"),
        (errno.EADDRINUSE, 53, "next boot, so also run `systemctl edit rrdns.socket`"),
        (errno.EACCES, 53, "ports below 1024 need CAP_NET_BIND_SERVICE"),
        (errno.EPERM, 53, "choose another port"),
        (errno.EADDRNOTAVAIL, 53, "no interface of this machine has that address"),
        (errno.EMFILE, 53, f"error {errno.EMFILE}; see server.listen"),
    ],
)
def test_each_error_has_a_remedy(
    code: int, port: int, words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    failing(monkeypatch, code)
    with pytest.raises(StartError) as refused:
        bind_all([Endpoint("192.0.2.1", port)])
    line = str(refused.value)
    assert line.startswith(f"cannot listen on 192.0.2.1:{port}: ")
    assert words in line
    assert "\n" not in line


@pytest.mark.parametrize("code", [errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL])
def test_a_default_endpoint_of_an_absent_family_is_left_out(
    code: int,
    bind: Callable[..., list[BoundSockets]],
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    failing(monkeypatch, code)
    with caplog.at_level(logging.WARNING):
        (pair,) = bind(Endpoint("::", 53, default=True), Endpoint("127.0.0.1", 0, default=True))
    assert pair.endpoint.address == "127.0.0.1"
    assert [record.getMessage() for record in caplog.records] == [
        f"event=listen_left_out listen=[::]:53: error {code}"
    ]


def test_an_endpoint_that_was_written_is_never_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    failing(monkeypatch, errno.EADDRNOTAVAIL)
    with pytest.raises(StartError, match=r"cannot listen on \[2001:db8::1\]:53"):
        bind_all([Endpoint("2001:db8::1", 53)])


def test_nothing_to_listen_on_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    failing(monkeypatch, errno.EAFNOSUPPORT)
    with pytest.raises(StartError, match=r"set server\.listen"):
        bind_all([Endpoint("::", 53, default=True)])


@pytest.mark.parametrize(("address", "exit_code"), [("2001:db8::53", 0), ("2001:db8::54", 1)])
@pytest.mark.ipv6_sockets
def test_a_tentative_address_can_be_bound_but_not_an_absent_one(address, exit_code) -> None:
    script = f"import {sockets.__name__} as s; s.bind_all([s.Endpoint('{address}', 53)], 2)"
    with namespace() as inside:
        # Without a carrier, duplicate address detection never ends.
        inside.ip("link add near up type veth peer name far", "address add 2001:db8::53 dev near")
        assert "tentative" in inside.run("ip", "address", "show", "near")
        done = run(inside.command(sys.executable, "-c", script))
    assert (done.returncode, "no interface" in done.stderr) == (exit_code, bool(exit_code))
