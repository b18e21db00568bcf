"""Measures ordinary TCP queries while other clients pipeline as many queries as they can."""

import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from bench.loads import pipelining
from bench.loads.dnsperf import Answered, Load, drive, write_queries
from bench.loads.flood import Flood
from bench.loads.misses import Flooded, flood_table, kept
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Running, started, workplace
from bench.report.tables import Section
from bench.servers import OTHERS, RRDNS

GOOD_RATE = 1_000
_GOOD_CONNECTIONS = 4
_CONNECTIONS = 100
_DEPTH = 500  # queries in flight on each flooding connection
_ROUNDS = 3  # fewer than usual, because each round is long
_START_SECONDS = 0.5


def under_fire(options: Options) -> list[Section]:
    """Send ordinary TCP queries at a fixed rate, with and without the pipelining flood."""
    load = Load(options.seconds, _GOOD_CONNECTIONS, _GOOD_CONNECTIONS, GOOD_RATE, transport="tcp")
    with workplace() as directory, started(options.chosen([*RRDNS, *OTHERS])) as servers:
        queries = write_queries(directory)
        good = partial(drive, load, options.dnsperf, queries)
        seconds = options.seconds + 2 * _START_SECONDS
        greedy = partial(pipelining.drive, queries, _CONNECTIONS, _DEPTH, seconds)
        rounds: dict[str, dict[str, list[Flooded]]] = {
            server.name: {"no": [], "yes": []} for server in servers
        }
        for server in in_turn(servers, min(options.rounds, _ROUNDS)):
            rounds[server.name]["no"].append(Flooded(server.observe(good), None, None))
            rounds[server.name]["yes"].append(_beside(server, good, greedy))
    lines = [
        f"{_CONNECTIONS} connections keep {_DEPTH} queries in flight each, while dnsperf tries to"
        f" send {GOOD_RATE:,} ordinary queries/s over TCP. dnsperf has at most {_GOOD_CONNECTIONS}"
        " queries in flight, so slow answers make it send fewer: the rate falls although no query"
        f" is lost. Medians of {min(options.rounds, _ROUNDS)} rounds.",
        "",
        *flood_table(rounds),
    ]
    # The flood shares a core with the ordinary client and slows it down too, so only the ratio
    # between two servers is meaningful.
    share = {name: kept(by_kind) for name, by_kind in rounds.items()}
    figures = {
        f"kept/{name}": share["rrdns"] / other
        for name, other in share.items()
        if "rrdns" in share and other
    }
    return [Section("fire", "Flood of pipelined TCP queries", lines, figures)]


def _beside(server: Running, good: partial[Answered], greedy: partial[Answered]) -> Flooded:
    """Send the ordinary queries while the flooding clients run."""
    seen: list[Answered] = []

    def both(port: int) -> Answered:
        with ThreadPoolExecutor(1) as pool:
            flood = pool.submit(greedy, port)
            time.sleep(_START_SECONDS)
            answered = good(port)
            seen.append(flood.result())
        return answered

    measured = server.observe(both)
    flood = seen[0]
    return Flooded(measured, Flood(flood.sent, flood.completed, flood.seconds), None)
