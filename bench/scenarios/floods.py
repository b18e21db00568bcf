"""Measures the effect of a flood of unusual queries."""

from functools import partial

from bench.loads.dnsperf import Load, drive, write_queries
from bench.loads.misses import Flooded, flood_table, kept, measure
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import started, workplace
from bench.report.tables import Section
from bench.servers import OTHERS, RRDNS

GOOD_RATE = 5_000
_ROUNDS = 3  # fewer than usual, because each round is long


def misses(options: Options) -> list[Section]:
    """Send ordinary queries at a fixed rate, with and without a flood of unusual ones."""
    load = Load(options.seconds, options.clients, options.outstanding, rate=GOOD_RATE)
    with workplace() as directory, started(options.chosen([*RRDNS, *OTHERS])) as servers:
        queries = write_queries(directory, [("mx1.example.com", "A")])
        good = partial(drive, load, options.dnsperf, queries)
        rounds: dict[str, dict[str, list[Flooded]]] = {
            server.name: {"no": [], "yes": []} for server in servers
        }
        for server in in_turn(servers, min(options.rounds, _ROUNDS)):
            for kind, rate in (("no", 0), ("yes", options.flood)):
                one = measure(server, good, options.seconds, rate)
                rounds[server.name][kind].append(one)
    lines = [
        f"{GOOD_RATE:,} ordinary UDP queries/s, with and without a flood of {options.flood:,}"
        " queries/s for which rrdns has no precompiled answer: ANY, class CH, names below a"
        " delegation, and malformed packets. rrdns answers those in Python, at about 100 times the"
        " usual cost, so it limits their CPU time and drops the rest on purpose. The other servers"
        " answer much more of such a flood, and a legitimate query of these kinds is likely to be"
        f" dropped by rrdns while it lasts. Medians of {min(options.rounds, _ROUNDS)} rounds.",
        "",
        *flood_table(rounds),
    ]
    figures = {f"kept/{name}": kept(by_kind) for name, by_kind in rounds.items()}
    return [Section("misses", "Flood of unusual and malformed queries", lines, figures)]
