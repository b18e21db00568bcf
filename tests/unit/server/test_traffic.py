import threading

from support.waiting import wait_until
from support.wire.queries import make_query
from support.worlds.tables import TCP4, TCP6, UDP4, UDP6, usual

from rrdns.executor.python import PythonExecutor
from rrdns.model.endpoints import Endpoint
from rrdns.model.settings import Limits
from rrdns.server.sockets import bind_all
from rrdns.server.tcp import TcpServer
from rrdns.server.traffic import traffic
from rrdns.server.udp import UdpLoop

_, _, TABLE = usual()
MX1 = "mx1.example.com."


def make_loop(stagger: int) -> UdpLoop:
    """Return a UDP loop that is never started; its socket is already closed."""
    (pair,) = bind_all([Endpoint("127.0.0.1", 0)])
    loop = UdpLoop(pair.udp[0], pair, TABLE, Limits(), stagger)
    pair.close()
    return loop


def test_adds_up_hits_and_misses_of_all_parts() -> None:
    loops = [make_loop(0), make_loop(1)]
    tcp = TcpServer(Limits(), PythonExecutor(TABLE, stagger=2))
    parts: list[tuple[UdpLoop | TcpServer, int]]
    parts = [(loops[0], UDP4), (loops[1], UDP6), (tcp, TCP6)]
    for part, slot in parts:
        part.executor.execute(make_query(MX1), slot)
        part.misses.answer(make_query("alias.example.com.", "MX"), slot)
        part.misses.answer(b"", slot)
        part.dropped["odd"] += 1
    loops[0].executor.truncated += 2
    loops[1].misses.truncated += 3
    counts = traffic(loops, tcp)
    assert {key: count for key, count in counts.requests.items() if count} == {
        (proto, family, rrtype): 1
        for proto, family in (("udp", "ipv4"), ("udp", "ipv6"), ("tcp", "ipv6"))
        for rrtype in ("A", "MX")
    }
    # Metric series must exist at 0 from the start, or an alert on their rate would have no data.
    assert counts.requests["tcp", "ipv4", "AAAA"] == 0
    assert counts.responses == {
        ("udp", "NOERROR"): 4, ("tcp", "NOERROR"): 2,
        ("udp", "NXDOMAIN"): 0, ("tcp", "NXDOMAIN"): 0,
        ("udp", "REFUSED"): 0, ("tcp", "REFUSED"): 0,
    }  # fmt: skip
    assert dict(counts.rate_limited) == {"dropped": 0, "slipped": 0}
    assert counts.dropped == {"odd": 3, "short": 3}
    # Each server loop started its rotation at a different address.
    assert {key: count for key, count in counts.leads.items() if count} == {
        (MX1, "192.0.2.11"): 1,
        (MX1, "192.0.2.21"): 1,
        (MX1, "192.0.2.31"): 1,
    }
    assert (MX1, "2001:db8::11") in counts.leads
    assert (counts.truncated, counts.table_misses, counts.tcp_connections) == (5, 6, 0)


def test_can_be_read_while_a_loop_counts() -> None:
    loop = make_loop(0)
    tcp = TcpServer(Limits(), PythonExecutor(TABLE))
    done = threading.Event()

    def work() -> None:
        number = 0
        while not done.is_set():
            number += 1
            loop.executor.execute(make_query(MX1), UDP4)
            loop.misses.answer(make_query("alias.example.com.", number % 60000 + 256), TCP4)
            loop.misses.dropped[str(number)] += 1

    worker = threading.Thread(target=work)
    worker.start()
    try:
        wait_until(lambda: sum(traffic([loop], tcp).leads.values()) > 500, 60, "500 answers")
    finally:
        done.set()
        worker.join()
    counts = traffic([loop], tcp)
    assert sum(counts.leads.values()) == counts.requests["udp", "ipv4", "A"]
