"""During each kind of query flood, normal queries are still all answered."""

import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import pytest
from support.servers.victim import Flood, Victim, assert_answers, udp, victim
from support.stages.executors import require_executor
from support.waiting import wait_until
from support.wire.queries import make_query, opt

from rrdns.model.rrtypes import ANY

EXECUTORS = ("python", "native")
GROWTH_BYTES = 8 * 1024 * 1024


def _label(number: int) -> bytes:
    text = b"%x" % (number * 2654435761 % 2**32)
    return bytes([len(text)]) + text


def _below(apex: bytes, rrtype: str | int = "A") -> Callable[[int], bytes]:
    return lambda number: make_query(_label(number) + apex, rrtype, ident=number % 65536)


def _new_cookie(number: int) -> bytes:
    option = b"\0\x0a\0\x08" + struct.pack("!Q", number)
    return make_query("mx1.example.com.", "A", tail=opt(options=option), ident=number % 65536)


@dataclass(frozen=True, slots=True)
class Kind:
    """One kind of flood: its packets, and how many are sent at once.

    `misses` names the executors that have no precompiled answer for these packets. The Python
    executor has none if a new server cookie is needed.
    """

    name: str
    make: Callable[[int], bytes]
    burst: int
    misses: tuple[str, ...] = ()


# The kinds of flood. A burst of queries without a precompiled answer overflows their queue.
KINDS = (
    Kind("random subdomains", _below(b"\7example\3com\0"), 500),
    Kind("a new cookie each", _new_cookie, 2000, misses=("python",)),
    Kind("misses of random names", _below(b"\7example\3com\0", ANY), 600, misses=EXECUTORS),
    Kind(
        "rubbish",
        lambda number: _below(b"\7example\3com\0")(number) + b"x",
        600,
        misses=EXECUTORS,
    ),
)


@pytest.fixture(scope="module", params=EXECUTORS)
def executor(request: pytest.FixtureRequest) -> str:
    """The executor under test: Python or C."""
    name: str = request.param
    require_executor(name)
    return name


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, executor: str) -> Iterator[Victim]:
    """One server for all floods; loopback is exempt from rate limiting, so none applies."""
    with victim(tmp_path_factory.mktemp("floods"), executor=executor) as running:
        yield running


def ask_behind_bursts(server: Victim, flood: Flood, burst: int, rounds: int) -> None:
    """Query right behind each burst. The next one waits for the answers, so no socket overflows."""
    with udp(server.port) as sender:
        for _ in range(rounds):
            flood.send(sender, burst)
            assert_answers(server.port, 100)


@pytest.mark.parametrize(
    "kind",
    [KINDS[0], *(pytest.param(kind, marks=pytest.mark.slow) for kind in KINDS[1:])],
    ids=[kind.name for kind in KINDS],
)
def test_a_flood_does_not_block_other_clients(server: Victim, executor: str, kind: Kind) -> None:
    flood = Flood(kind.make)
    # Warm up first, so that the server's bounded caches are full before memory is measured.
    ask_behind_bursts(server, flood, kind.burst, 3)
    memory = server.memory_bytes()
    dropped = server.metric("rrdns_dns_dropped_total", reason="miss_queue")
    ask_behind_bursts(server, flood, kind.burst, 10)
    assert server.memory_bytes() - memory < GROWTH_BYTES
    # Queries with a precompiled answer are never dropped. Others are dropped, and counted, when
    # their queue overflows.
    dropped = server.metric("rrdns_dns_dropped_total", reason="miss_queue") - dropped
    # The number of dropped queries depends on the machine's speed, and may be zero.
    assert executor in kind.misses or dropped == 0


@pytest.mark.slow
def test_a_flood_from_everywhere_needs_no_more_memory(server: Victim) -> None:
    sources = [f"127.{number // 200}.{number % 200}.1" for number in range(400)]
    flood = Flood(KINDS[0].make)

    def from_everywhere() -> None:
        for source in sources:
            with udp(server.port, source) as sender:
                flood.send(sender, 10)
            assert_answers(server.port, 3)

    from_everywhere()
    memory = server.memory_bytes()
    from_everywhere()
    assert server.memory_bytes() - memory < GROWTH_BYTES
    assert_answers(server.port)


def test_a_flood_of_misses_costs_no_metric_of_its_names(server: Victim) -> None:
    before = server.metric("rrdns_dns_table_misses_total")
    ask_behind_bursts(server, Flood(_below(b"\7example\3com\0", ANY)), 100, 2)
    assert server.metric("rrdns_dns_table_misses_total") > before
    wait_until(
        lambda: server.metric("rrdns_dns_requests_total", proto="udp", type="ANY"), 60, "the count"
    )
