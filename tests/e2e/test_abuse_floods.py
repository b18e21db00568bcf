"""During each kind of query flood, a steady stream of normal queries is still fully answered."""

import struct
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import pytest
from support.servers.victim import Flood, Victim, are_soon, steady, victim
from support.stages.executors import require_executor
from support.wire.queries import make_query, opt

from rrdns.model.rrtypes import ANY

EXECUTORS = ("python", "native")
STEADY_PER_SECOND, STEADY_SECONDS = 200, 1
DEADLINE_SECONDS = 60.0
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
    """One kind of flood: its packets and their rate per second.

    `misses` names the executors that have no precompiled answer for these packets. The Python
    executor has none if a new server cookie is needed.
    """

    name: str
    make: Callable[[int], bytes]
    per_second: int
    misses: tuple[str, ...] = ()


# The kinds of flood. A burst of queries without a precompiled answer overflows their queue.
KINDS = (
    Kind("random subdomains", _below(b"\7example\3com\0"), 5000),
    Kind("a new cookie each", _new_cookie, 20000, misses=("python",)),
    Kind("misses of random names", _below(b"\7example\3com\0", ANY), 6000, misses=EXECUTORS),
    Kind(
        "rubbish",
        lambda number: _below(b"\7example\3com\0")(number) + b"x",
        6000,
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


@pytest.mark.parametrize(
    "kind",
    [KINDS[0], *(pytest.param(kind, marks=pytest.mark.slow) for kind in KINDS[1:])],
    ids=[kind.name for kind in KINDS],
)
def test_a_flood_does_not_block_other_clients(server: Victim, executor: str, kind: Kind) -> None:
    flood = Flood(kind.make)
    # Warm up first, so that the server's bounded caches are full before memory is measured.
    with flood.running(server.port, kind.per_second):
        steady(server.port, STEADY_PER_SECOND // 4, STEADY_PER_SECOND)
    memory = server.memory_bytes()
    dropped = server.metric("rrdns_dns_dropped_total", reason="miss_queue")
    count = STEADY_PER_SECOND * STEADY_SECONDS
    took: list[float] = []
    deadline = time.monotonic() + DEADLINE_SECONDS
    with flood.running(server.port, kind.per_second):
        # Continue until enough packets were sent, which takes longer on a busy machine.
        while len(took) < count or flood.sent <= kind.per_second:
            took += steady(server.port, STEADY_PER_SECOND, STEADY_PER_SECOND)
            assert time.monotonic() < deadline, f"a flood of {flood.sent} is none"
    assert are_soon(took)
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
            with flood.running(server.port, 100, source):
                pass

    from_everywhere()
    memory = server.memory_bytes()
    from_everywhere()
    assert server.memory_bytes() - memory < GROWTH_BYTES
    assert are_soon(steady(server.port, 100, STEADY_PER_SECOND))


def test_a_flood_of_misses_costs_no_metric_of_its_names(server: Victim) -> None:
    before = server.metric("rrdns_dns_table_misses_total")
    with Flood(_below(b"\7example\3com\0", ANY)).running(server.port, 1000):
        steady(server.port, 100, STEADY_PER_SECOND)
    assert server.metric("rrdns_dns_table_misses_total") > before
    assert server.metric("rrdns_dns_requests_total", proto="udp", type="ANY") > 0
