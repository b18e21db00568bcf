"""Measures CPU per query for answers that are signed with DNSSEC."""

from functools import partial

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Round, started, workplace
from bench.report.tables import Section, compared
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.rrdns import variant
from bench.servers.signed import signed
from bench.servers.world import HOSTS

_SUBJECT, _PLAIN = "rrdns", "rrdns without DO"
_QUERIES = [*((f"{host}.example.com", "A") for host in HOSTS), ("ns1.example.com", "A")]


def signed_answers(options: Options) -> list[Section]:
    """Compare signed answers with those of Knot and NSD, and with unsigned ones."""
    ours = variant(_SUBJECT, options.executor, dnssec=True, state=".")
    servers = options.chosen([ours, signed(KNOT), signed(NSD)])
    stream = Stream(options.seconds, options.clients)
    with workplace() as directory, started(servers) as up:
        with_do = write_messages(directory, _QUERIES, "signed", dnssec_ok=True)
        plain = write_messages(directory, _QUERIES, "plain")
        loads = [(one.name, one, with_do) for one in up]
        loads += [(_PLAIN, one, plain) for one in up if one.name == _SUBJECT]
        rounds: dict[str, list[Round]] = {name: [] for name, _, _ in loads}
        for _, one, messages in loads:
            client.drive(stream, options.client, messages, one.port)
        for name, one, messages in in_turn(loads, options.rounds):
            load = partial(client.drive, stream, options.client, messages)
            rounds[name].append(one.measure(load))
    method = (
        "UDP queries with the DNSSEC OK (DO) bit for five names, at full load. The last row is the"
        " same rrdns, queried without that bit."
    )
    return [compared("signed", "Signed answers", rounds, [_SUBJECT], method)]
