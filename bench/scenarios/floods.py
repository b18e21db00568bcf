"""Measures the effect of a flood of unusual queries, and the cost of response rate limiting."""

from functools import partial

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES, Load, drive, write_queries
from bench.loads.misses import Flooded, flood_table, kept, measure
from bench.measure.options import Options
from bench.measure.rounds import in_turn, measured
from bench.measure.running import started, workplace
from bench.report.tables import Section, compared
from bench.servers import OTHERS, RRDNS
from bench.servers.rrdns import variant

GOOD_RATE = 5_000
_ROUNDS = 3  # fewer than usual, because each round is long
# A rate limit that no client reaches, so that every response is counted and none is dropped.
_UNREACHED = 1_000_000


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


def rate_limiting(options: Options) -> list[Section]:
    """Compare CPU per query with rate limiting off, for an exempt client, and below the limit."""
    kinds = {
        "off": "responses_per_second: 0",
        "on, client exempt": "responses_per_second: 200",
        "on, below the limit": f"responses_per_second: {_UNREACHED}, all_per_second: 0, exempt: []",
    }
    servers = [variant(name, options.executor, limits=limits) for name, limits in kinds.items()]
    with workplace() as directory, started(servers) as up:
        stream = Stream(options.seconds, options.clients)
        messages = write_messages(directory, QUERIES)
        load = partial(client.drive, stream, options.client, messages)
        rounds = measured(up, load, options.rounds)
    title = f"Cost of response rate limiting, {options.executor} executor"
    method = "UDP at full load, with three rrdns servers that differ only in `limits`."
    return [compared("limits", title, rounds, ["off"], method)]
