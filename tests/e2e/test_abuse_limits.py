"""Response rate limiting on a real server: replies to forged queries, and who is exempt."""

import math
import socket
import struct
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.machines.ports import free_port
from support.machines.processes import background
from support.machines.programs import require_program
from support.servers.victim import ADDRESSES, Flood, Victim, burst, udp, victim
from support.waiting import wait_until
from support.wire.asking import Dig
from support.wire.queries import make_query, opt

from rrdns.executor.rate_limit import WINDOW_SECONDS

PER_SECOND, BURST = 200, 1000
MX1 = make_query("mx1.example.com.", "A")
TC = 0x02


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Victim]:
    """A server with the default rate limits, except that loopback is not exempt.

    Each test uses its own client prefix, so that it is not limited because of other tests.
    """
    with victim(tmp_path_factory.mktemp("limits"), "exempt: []") as running:
        yield running


def whole(replies: list[bytes]) -> int:
    """Return the number of complete (not truncated) answers among the replies."""
    return sum(not reply[2] & TC and reply[6:8] == b"\0\2" for reply in replies)


def exhaust(asker: socket.socket) -> None:
    """Run up the largest debt that an account can have, so that it stays limited for long."""
    for _ in range(WINDOW_SECONDS * PER_SECOND // BURST + 1):
        burst(asker, MX1, BURST)


def test_a_prefix_gets_so_much_a_second_and_of_the_rest_every_second_truncated(
    server: Victim,
) -> None:
    with udp(server.port, "127.0.21.1") as asker:
        started = time.monotonic()
        replies = burst(asker, MX1, BURST)
        seconds = time.monotonic() - started
    answered, slipped = whole(replies), sum(bool(reply[2] & TC) for reply in replies)
    # The allowance is granted once for each second of the clock that the burst touches.
    assert PER_SECOND <= answered <= (math.ceil(seconds) + 1) * PER_SECOND
    assert answered + slipped == len(replies)
    assert abs(slipped - (BURST - answered) / 2) <= 1
    assert all(len(reply) == len(MX1) for reply in replies if reply[2] & TC)
    assert server.metric("rrdns_rate_limited_total", action="slipped") == slipped
    assert server.metric("rrdns_rate_limited_total", action="dropped") == BURST - len(replies)


def test_accounts_are_of_a_prefix_and_a_question(server: Victim) -> None:
    with udp(server.port, "127.0.22.1") as asker, udp(server.port, "127.0.22.99") as neighbour:
        exhaust(asker)
        # The rate limit applies to all of 127.0.22.0/24, and takes seconds to recover.
        assert not whole(burst(neighbour, MX1, 20))
        assert len(burst(asker, make_query("customer.test.", "MX"), 100)) == 100
    with udp(server.port, "127.0.23.1") as other:
        assert whole(burst(other, MX1, 100)) == 100


def test_a_client_sent_to_tcp_gets_its_answer_there(tmp_path: Path) -> None:
    # With a low limit, even a slow machine can run up the largest debt before each run of dig.
    per_second = 20
    limits = f"exempt: [], responses_per_second: {per_second}"
    with victim(tmp_path, limits) as server, udp(server.port) as asker:
        dig = Dig("127.0.0.1", server.port)
        for _ in range(5):
            burst(asker, MX1, (WINDOW_SECONDS + 5) * per_second)
            # Every second reply is truncated, so dig's comes right after one that was dropped.
            wait_until(lambda: not burst(asker, MX1, 1), 60, "a dropped reply", pause_seconds=0)
            reply = dig("mx1.example.com", "A")
            assert set(reply.values) == ADDRESSES
            assert "Truncated, retrying in TCP mode" in reply.text


def test_a_client_with_a_valid_cookie_is_not_limited(server: Victim) -> None:
    client_cookie = b"\0\x0a\0\x08clientck"
    with udp(server.port, "127.0.24.1") as asker:
        (reply,) = burst(
            asker, make_query("mx1.example.com.", "A", tail=opt(options=client_cookie)), 1
        )
        with_cookie = make_query("mx1.example.com.", "A", tail=opt(options=reply[-28:]))
        exhaust(asker)
        # Queries with a valid server cookie are exempt from rate limiting; a forged cookie is not.
        assert whole(burst(asker, with_cookie, 500)) == 500
        forged = make_query(
            "mx1.example.com.", "A", tail=opt(options=reply[-28:-1] + bytes([reply[-1] ^ 1]))
        )
        assert not whole(burst(asker, forged, 100))
        stranger = udp(server.port, "127.0.24.2")
    with stranger:
        assert not whole(burst(stranger, with_cookie, 100))


def test_limits_can_be_turned_off_and_loopback_is_exempt(tmp_path: Path) -> None:
    for number, limits in enumerate(("", "exempt: [], responses_per_second: 0")):
        directory = tmp_path / str(number)
        directory.mkdir()
        with victim(directory, limits) as server, udp(server.port) as asker:
            assert whole(burst(asker, MX1, BURST)) == BURST
            assert not server.metric("rrdns_rate_limited_total")


def _unbound(directory: Path, port: int, upstream: int) -> list[str]:
    path = directory / "unbound.conf"
    stubs = "".join(
        f'stub-zone:\n    name: "{zone}"\n    stub-addr: 127.0.0.1@{upstream}\n'
        for zone in ("example.com", "customer.test")
    )
    path.write_text(f"""\
server:
    interface: 127.0.0.1
    port: {port}
    username: ""
    chroot: ""
    directory: "{directory}"
    pidfile: ""
    use-syslog: no
    module-config: "iterator"
    do-not-query-localhost: no
    do-ip6: no
    local-zone: "test." nodefault
    qname-minimisation: no
remote-control:
    control-enable: no
{stubs}""")
    return [require_program("unbound"), "-d", "-c", str(path)]


@pytest.mark.slow
def test_a_resolver_behind_the_limit_still_gets_its_answers(server: Victim, tmp_path: Path) -> None:
    port, before = free_port(), server.metric("rrdns_rate_limited_total", action="slipped")
    names = [f"name{number}.example.com" for number in range(10)]
    # The flood uses the resolver's source address, with both kinds of query that the resolver
    # sends.
    absent = Flood(lambda number: make_query(f"x{number}.example.com.", "A"))
    with (
        background(_unbound(tmp_path, port, server.port), tmp_path / "unbound.log"),
        Flood(lambda _: MX1).running(server.port, 1000),
        absent.running(server.port, 1000),
    ):
        wait_until(
            lambda: server.metric("rrdns_rate_limited_total", action="slipped") > before + 100,
            60,
            "the flood to be limited",
        )
        # Half of the resolver's own queries are dropped too. It backs off, so its clients need long
        # timeouts.
        dig, patience = Dig("127.0.0.1", port), ("+time=10", "+tries=6")
        assert len(dig("customer.test", "MX", *patience).values) == 2
        assert set(dig("mx1.example.com", "A", *patience).values) == ADDRESSES
        for name in names:
            assert dig(name, "A", *patience).status == "NXDOMAIN"
    assert server.metric("rrdns_dns_requests_total", proto="tcp") >= 1


def test_an_address_is_not_worth_forging(server: Victim) -> None:
    """The victim of forged queries receives less traffic than the forger sends."""
    packet = make_query("customer.test.", "MX", tail=opt(4096))
    count = 5000
    with udp(server.port, "127.0.25.1") as asker:
        replies = []
        for start in range(0, count, 500):
            for ident in range(start, start + 500):
                asker.send(struct.pack("!H", ident) + packet[2:])
        replies = burst(asker, packet, 1)
    assert sum(map(len, replies)) < (count + 1) * len(packet)
