"""CPU per query over TCP: with pipelining, and with a connection for each query."""

from functools import partial

from bench.loads import pipelining
from bench.loads.dnsperf import write_queries
from bench.measure.options import Options
from bench.measure.rounds import measured
from bench.measure.running import started, workplace
from bench.report.tables import Section, compared
from bench.servers import OTHERS, RRDNS
from bench.servers.rrdns import NATIVE, PYTHON

CONNECTIONS = 4
_DEPTH = 10
_AT_ONCE = 10  # concurrent connections, each with one query
# With one connection per query, the best servers differ by a few percent and single rounds by ten
# times as much. So that load gets more and shorter rounds.
_MORE_ROUNDS, _SHORTER = 4, 2


def pipelined(options: Options) -> list[Section]:
    """Measure clients that pipeline queries, and a client that connects for each query."""
    rounds = options.rounds * options.size(_MORE_ROUNDS, 1)
    seconds = options.seconds / options.size(_SHORTER, 1)
    with workplace() as directory, started(options.chosen([*RRDNS, *OTHERS])) as up:
        queries = write_queries(directory)
        load = partial(pipelining.drive, queries, CONNECTIONS, _DEPTH, options.seconds)
        piped = measured(up, load, options.rounds)
        load = partial(pipelining.drive, queries, 1, _AT_ONCE, seconds, anew=True)
        anew = measured(up, load, rounds)
    return [
        compared(
            "tcp10",
            f"TCP with {_DEPTH} pipelined queries per connection",
            piped,
            (NATIVE, PYTHON),
            f"{CONNECTIONS} connections, on which the client writes several queries at once."
            " Resolvers rarely do that, so this is a best case.",
        ),
        compared(
            "tcpanew",
            "TCP with one connection per query",
            anew,
            (NATIVE, PYTHON),
            f"{_AT_ONCE} connections at a time, in {rounds} rounds of {seconds:g} s.",
        ),
    ]
