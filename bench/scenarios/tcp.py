"""CPU per query over TCP: with pipelining, and with a connection for each query."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from bench.loads import pipelining
from bench.loads.dnsperf import Answered, Load, drive, write_queries
from bench.measure.options import Options
from bench.measure.rounds import measured
from bench.measure.running import started, workplace
from bench.report.tables import Section, compared
from bench.servers import OTHERS, RRDNS
from bench.servers.rrdns import NATIVE, PYTHON

CONNECTIONS = 4
DEPTHS = (100, 10)
_AT_ONCE = 10  # concurrent connections, each with one query
# With one connection per query, the best servers differ by a few percent and single rounds by ten
# times as much. So that load gets more and shorter rounds.
_MORE_ROUNDS, _SHORTER = 9, 3


def pipelined(options: Options) -> list[Section]:
    """Measure clients that pipeline queries, and a client that connects for each query."""
    loads = {}
    with workplace() as directory:
        queries = write_queries(directory)
        for depth in DEPTHS:
            title = f"TCP with {depth} pipelined queries per connection"
            method = (
                f"{CONNECTIONS} connections, on which the client writes many queries at once."
                " Resolvers rarely do that, so this is a best case."
            )
            load = partial(pipelining.drive, queries, CONNECTIONS, depth, options.seconds)
            loads[f"tcp{depth}"] = (title, method, load)
        seconds = options.seconds / options.size(_SHORTER, 1)
        load = partial(pipelining.drive, queries, 1, _AT_ONCE, seconds, anew=True)
        often = replace(options, rounds=options.rounds * options.size(_MORE_ROUNDS, 1))
        method = f"{_AT_ONCE} connections at a time, in {often.rounds} rounds of {seconds:.1f} s."
        anew = {"tcpanew": ("TCP with one connection per query", method, load)}
        return [*_sections(options, loads), *_sections(often, anew)]


def single_writes(options: Options) -> list[Section]:
    """Measure dnsperf, which writes each query separately, at its maximum and at a fixed rate."""
    loads = {}
    with workplace() as directory:
        queries = write_queries(directory)
        in_flight = CONNECTIONS * DEPTHS[0]
        fixed = options.rate // 2
        for key, rate, pace in (
            ("tcpsingle", None, "at its maximum rate"),
            ("tcpfixed", fixed, f"at {fixed:,} queries/s"),
        ):
            load = Load(options.seconds, CONNECTIONS, in_flight, rate, transport="tcp")
            title = f"TCP with dnsperf {pace}"
            method = f"{CONNECTIONS} connections, with a separate write for each query."
            loads[key] = (title, method, partial(drive, load, options.dnsperf, queries))
        return _sections(options, loads)


def _sections(
    options: Options, loads: Mapping[str, tuple[str, str, Callable[[int], Answered]]]
) -> list[Section]:
    with started(options.chosen([*RRDNS, *OTHERS])) as up:
        return [
            compared(key, title, measured(up, load, options.rounds), (NATIVE, PYTHON), method)
            for key, (title, method, load) in loads.items()
        ]
