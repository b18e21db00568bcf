"""Measures DNSSEC: CPU per signed answer, failover in a signed zone, and signing many domains."""

import re
import time
from dataclasses import replace
from functools import partial

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import Answered
from bench.loads.names import domain_names, questions
from bench.measure.control import ask
from bench.measure.cores import server_cpu
from bench.measure.cpu import cpu_seconds, resident_bytes
from bench.measure.options import Options
from bench.measure.rounds import in_turn
from bench.measure.running import Round, Running, free_port, running, started, workplace
from bench.report.tables import Section, compared, figure_table, p99_us, relative, with_spread
from bench.scenarios import publish
from bench.servers.knot import KNOT
from bench.servers.nsd import NSD
from bench.servers.rrdns import variant
from bench.servers.signed import signed
from bench.servers.world import HOSTS, Job

DOMAINS = 100_000
_FEW_DOMAINS = 1000
_SUBJECT, _PLAIN = "rrdns", "rrdns without DO"
_QUERIES = [*((f"{host}.example.com", "A") for host in HOSTS), ("ns1.example.com", "A")]
_PATIENCE_SECONDS = 900.0
_RATE = 1000.0
_ASKED_BEFORE = 500


def of_signed_answers(options: Options) -> list[Section]:
    """Run the three DNSSEC measurements."""
    title = "Health state change to changed answer, in a signed zone"
    # Use few domains here, or background signing would disturb the measurement.
    verdict = publish.measure(options, "signedverdict", title, _FEW_DOMAINS, dnssec=True, state=".")
    return [_five_names(options), verdict, _many_domains(options)]


def _five_names(options: Options) -> Section:
    ours = variant(_SUBJECT, options.executor, dnssec=True, state=".")
    others = [signed(server) for server in options.chosen([KNOT, NSD])]
    stream = Stream(options.seconds, options.clients)
    with workplace() as directory, started([ours, *others]) as up:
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
    return compared("signed", "Signed answers", rounds, [_SUBJECT], method)


def _many_domains(options: Options) -> Section:
    """Time the signing of many domains under a light query load, then time a restart."""
    names = domain_names(options.size(DOMAINS, 500))
    server = variant(_SUBJECT, options.executor, dnssec=True, state=".")
    stream = Stream(options.seconds, options.clients, rate=_RATE, blocking=True)
    with workplace() as directory:
        job = Job(directory, free_port(), domains=names)

        def load(port: int, number: int, known: int = _ASKED_BEFORE) -> Answered:
            """Run one round of DNSSEC queries for random domains among the first `known`."""
            asked = questions(names[:known], int(_RATE * options.seconds), seed=number)
            messages = write_messages(directory, asked, dnssec_ok=True)
            return client.drive(stream, options.client, messages, port)

        with started([server]) as (one,):
            # Fetch /metrics, so that the baseline memory also includes the HTTP application.
            _pending(one)
            alone_bytes = resident_bytes(one.pid)
        program = server.find() or ""
        with running(server, program, job, server_cpu()) as one:
            began, used = time.monotonic(), cpu_seconds(one.pid)
            busy: list[Answered] = []
            first: list[Answered] = []
            while _pending(one):
                first.append(load(one.port, len(busy), len(names)))
                busy.append(load(one.port, len(busy)))
                if time.monotonic() - began > _PATIENCE_SECONDS:
                    raise RuntimeError(f"{_pending(one)} domains are not signed yet")
            seconds, core = time.monotonic() - began, cpu_seconds(one.pid) - used
            quiet = [load(one.port, number) for number in range(max(len(busy), 3))]
            while not (directory / "seals").exists():
                time.sleep(0.1)
            # Once the signatures are saved, the signing process has exited and uses no memory.
            octets = (resident_bytes(one.pid) - alone_bytes) / len(names)
        # Restart without rewriting the files: newer files would change the serials and so
        # invalidate the saved signatures.
        command = [program, "-m", "rrdns", "-c", str(directory / "rrdns.yaml"), "serve"]
        again = replace(server, write=lambda *_: command)
        with running(again, program, job, server_cpu()) as one:
            restart = one.start_seconds
            made = _metric(one, "rrdns_dnssec_signatures_total")
    p99 = relative(p99_us(busy or quiet), p99_us(quiet))
    values = {
        "time to sign all domains, s": f"{seconds:.1f}",
        "cores used while signing": f"{core / seconds:.3f}",
        "resident memory per domain, bytes": f"{octets:,.0f}",
        "p99 latency after signing, µs": with_spread(p99_us(quiet), 0),
        "p99 latency while signing, ratio to afterwards": with_spread(p99),
        "p99 latency in the first round, for domains signed on demand, µs": with_spread(
            p99_us(first[:1] or quiet), 0
        ),
        "restart to the first answer, s": f"{restart:.2f}",
        "signatures computed during that restart": f"{made:,.0f}",
    }
    lines = [
        f"Timed once, while the server answers {_RATE:,.0f} queries/s with the DO bit.",
        "",
        *figure_table(values),
    ]
    figures = {
        "seconds": seconds,
        "core": core / seconds,
        "octets": octets,
        "restart_seconds": restart,
    }
    title = f"Signing {len(names):,} domains with one key"
    return Section("signeddomains", title, lines, figures).with_samples({"p99": p99})


def _pending(server: Running) -> float:
    return _metric(server, r'rrdns_dnssec_pending\{profile="default"\}', missing=1.0)


def _metric(server: Running, pattern: str, missing: float = 0.0) -> float:
    text = ask(server.directory / "rrdns.sock", "GET", "/metrics")
    found = re.search(rf"^{pattern} (\S+)", text, re.MULTILINE)
    return missing if found is None else float(found[1])
