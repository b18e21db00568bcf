"""CPU per query over UDP: five ordinary queries under three loads, and nonexistent names."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES, Answered, Load, drive, random_names, write_queries
from bench.measure.options import Options
from bench.measure.rounds import measured
from bench.measure.running import Round, started, workplace
from bench.report.tables import Section, compared
from bench.servers import OTHERS, RRDNS, SERVERS
from bench.servers.echo import echo
from bench.servers.rrdns import NATIVE, PYTHON
from bench.servers.world import CUSTOMER, Server

RANDOM_NAMES = 100_000
SUBJECTS = (NATIVE, PYTHON)
_WARM_UP_SECONDS = 0.2


def mix(options: Options) -> list[Section]:
    """Send enough queries to keep the server's core busy."""
    stream = Stream(options.seconds, options.clients)
    method = (
        "Five queries in rotation: the A records of four MX hosts, and a customer's MX records."
        f" The client sends them in batches and keeps {stream.window} in flight. Core usage can"
        " exceed 100% for a slow server, because it answers the last queries after the round ends."
    )
    rounds = _by_client(options, QUERIES, stream, _with_echo(options))
    return [compared("mix", "UDP at full load", rounds, SUBJECTS, method)]


def closed_loop(options: Options) -> list[Section]:
    """Send queries as fast as dnsperf can."""
    method = (
        f"The same five queries, with {options.outstanding} in flight. dnsperf sends each query"
        " separately, and cannot keep the faster servers busy."
    )
    rounds = _by_dnsperf(options, None, _with_echo(options))
    return [compared("closed", "UDP with dnsperf", rounds, SUBJECTS, method)]


def fixed_rate(options: Options) -> list[Section]:
    """Send all servers the same rate, low enough that none is busy."""
    method = (
        f"The same five queries, from dnsperf at {options.rate:,} queries/s. A query costs more"
        " than at full load, because the server has to wake up more often. PowerDNS is left out:"
        " its Lua records would keep it busy at this rate."
    )
    rounds = _by_dnsperf(options, options.rate, [echo(options.echo), *RRDNS, *OTHERS])
    return [compared("fixed", "UDP at a low, fixed rate", rounds, SUBJECTS, method)]


def random_subdomains(options: Options) -> list[Section]:
    """Query many different names that do not exist."""
    count = options.size(RANDOM_NAMES, 5_000)
    names = random_names(count, ("example.com", CUSTOMER))
    method = f"UDP queries for {count:,} names that do not exist, at full load."
    stream = Stream(options.seconds, options.clients, expected="NXDOMAIN")
    rounds = _by_client(options, names, stream, [*RRDNS, *OTHERS])
    return [compared("nxdomain", "Random-subdomain flood", rounds, SUBJECTS, method)]


def _with_echo(options: Options) -> list[Server]:
    return [echo(options.echo), *SERVERS]


def _by_client(
    options: Options,
    queries: Sequence[tuple[str, str]],
    stream: Stream,
    servers: Sequence[Server],
) -> dict[str, list[Round]]:
    with workplace() as directory:
        messages = write_messages(directory, queries)
        load = partial(client.drive, stream, options.client, messages)
        short = replace(stream, seconds=min(options.seconds, _WARM_UP_SECONDS))
        warm_up = partial(client.drive, short, options.client, messages)
        return _rounds(options, servers, load, warm_up)


def _by_dnsperf(
    options: Options, rate: int | None, servers: Sequence[Server]
) -> dict[str, list[Round]]:
    load = Load(options.seconds, options.clients, options.outstanding, rate=rate)
    with workplace() as directory:
        driven = partial(drive, load, options.dnsperf, write_queries(directory))
        return _rounds(options, servers, driven)


def _rounds(
    options: Options,
    servers: Sequence[Server],
    load: Callable[[int], Answered],
    warm_up: Callable[[int], Answered] | None = None,
) -> dict[str, list[Round]]:
    with started(options.chosen(servers)) as up:
        return measured(up, load, options.rounds, warm_up)
