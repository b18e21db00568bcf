"""Measures the transfer of a large catalog zone from rrdns, Knot and BIND."""

import socket
import struct
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

import dns.message
import dns.tsig

from bench.loads import client
from bench.loads.client import Stream, write_messages
from bench.loads.dnsperf import QUERIES
from bench.loads.messages import framed
from bench.loads.names import domain_names
from bench.measure.cpu import cpu_seconds
from bench.measure.options import Options
from bench.measure.running import free_port, started, workplace
from bench.report.tables import Section, display, markdown_table, relative, with_spread
from bench.scenarios.secondaries import CATALOG, SECRET, beside, transfers
from bench.servers.rrdns import variant
from bench.servers.secondaries import KINDS
from bench.servers.world import Job, installed

MEMBERS = 100_000
_PATIENCE_SECONDS = 60.0


def of_a_catalog(options: Options) -> list[Section]:
    """Time repeated transfers of the same catalog zone from each primary."""
    names = domain_names(options.size(MEMBERS, 500))
    rounds = options.size(options.rounds, 1)
    took: dict[str, list[float]] = {}
    cores: dict[str, list[float]] = {}
    with ExitStack() as stack:
        own = stack.enter_context(workplace())
        server = variant("rrdns", options.executor, transfers=transfers(own, {}))
        (ours,) = stack.enter_context(started([server], Job(Path(), 0, domains=names)))
        (zone, records) = _zone_file(own, ours.port)
        primaries = {"rrdns": (ours.port, ours.pid)}
        for kind, write in (("knot", _knot), ("bind", _bind)):
            port, program = free_port(), installed(KINDS[kind][0])()
            directory = own / kind
            directory.mkdir()
            if program is not None:
                command = [program, *write(directory, port, zone)]
                primaries[kind] = port, stack.enter_context(beside(command, directory))
                _wait_for(port, records)
        for _ in range(rounds):
            for kind, (port, pid) in primaries.items():
                before, began = cpu_seconds(pid), time.monotonic()
                _transfer(port, records)
                took.setdefault(kind, []).append(time.monotonic() - began)
                cores.setdefault(kind, []).append(cpu_seconds(pid) - before)
        quiet, busy = _latency(options, own, ours.port, records)
    ratios = {kind: relative(took["rrdns"], own) for kind, own in took.items() if kind != "rrdns"}
    rows = [
        (
            *(display(kind), with_spread(own, 3), f"{median(cores[kind]):.2f}"),
            with_spread(ratios[kind]) if kind in ratios else "-",
        )
        for kind, own in took.items()
    ]
    p99 = relative(busy, quiet)
    lines = [
        f"The median of {rounds} transfers from each primary, over TCP and signed with TSIG.",
        "",
        *markdown_table(("primary", "time, s", "CPU, s", "rrdns's time: ratio to this row"), rows),
        "",
        f"At 1,000 queries/s, rrdns's p99 latency is {with_spread(quiet, 0)} µs. During continuous"
        f" transfers, the ratio to that is {with_spread(p99)}. It can be below 1: the p99 of a"
        " short round depends on a few queries, and an idle core takes time to wake up.",
    ]
    samples = {f"by/{kind}": values for kind, values in ratios.items()} | {"p99": p99}
    title = f"Transfer of a catalog zone with {len(names):,} domains"
    return [Section("catalog", title, lines).with_samples(samples)]


def _latency(
    options: Options, own: Path, port: int, records: int
) -> tuple[list[float], list[float]]:
    """Return each round's p99 latency in microseconds, without and during transfers."""
    stream = Stream(options.seconds, options.clients, rate=1000.0, blocking=True)
    load = partial(client.drive, stream, options.client, write_messages(own, QUERIES), port)
    quiet, busy = [], []
    with ThreadPoolExecutor(1) as thread:
        for _ in range(options.size(options.rounds, 1)):
            quiet.append(load().p99_seconds * 1e6)
            end_at = time.monotonic() + options.seconds
            transfers = thread.submit(_transfer_until, end_at, port, records)
            busy.append(load().p99_seconds * 1e6)
            transfers.result()
    return quiet, busy


def _transfer_until(end_at: float, port: int, records: int) -> None:
    while time.monotonic() < end_at:
        _transfer(port, records)


def _request() -> bytes:
    query = dns.message.make_query(CATALOG, "AXFR", use_edns=False)
    query.use_tsig(dns.tsig.Key("fleet", SECRET, "hmac-sha256"))
    return query.to_wire()


def _messages(port: int) -> Iterator[bytes]:
    """Request a transfer of the catalog, and yield messages until the connection closes."""
    with socket.create_connection(("127.0.0.1", port), timeout=_PATIENCE_SECONDS) as connection:
        connection.sendall(framed(_request()))
        with connection.makefile("rb", buffering=1 << 20) as stream:
            while head := stream.read(2):
                yield stream.read(int.from_bytes(head, "big"))


def _transfer(port: int, records: int) -> None:
    """Transfer the whole catalog; raises RuntimeError if the number of records is wrong."""
    left = records
    for one in _messages(port):
        left -= struct.unpack_from("!H", one, 6)[0]
        if one[3] & 15 or left <= 0:
            break
    if left:
        raise RuntimeError(f"{left} of {records} records are missing")


def _wait_for(port: int, records: int) -> None:
    end_at = time.monotonic() + _PATIENCE_SECONDS
    while True:
        try:
            _transfer(port, records)
        except (OSError, RuntimeError):
            if time.monotonic() > end_at:
                raise
            time.sleep(0.1)
        else:
            return


def _zone_file(own: Path, port: int) -> tuple[Path, int]:
    """Save rrdns's catalog as a zone file; return its path and a transfer's number of records."""
    lines: list[str] = []
    for one in _messages(port):
        reply = dns.message.from_wire(one, one_rr_per_rrset=True, continue_on_error=True)
        lines += [rrset.to_text() for rrset in reply.answer]
        if len(lines) > 1 and lines[-1] == lines[0]:
            break
    path = own / "catalog.zone"
    path.write_text("\n".join(lines[:-1]) + "\n")
    return path, len(lines)


def _knot(directory: Path, port: int, zone: Path) -> list[str]:
    (directory / "knot.conf").write_text(f"""\
server:
    listen: 127.0.0.1@{port}
    rundir: {directory}
key:
  - id: fleet
    algorithm: hmac-sha256
    secret: {SECRET}
acl:
  - id: fleet
    key: fleet
    action: transfer
database:
    storage: {directory}
zone:
  - domain: {CATALOG}
    file: {zone}
    acl: fleet
    zonefile-sync: -1
""")
    return ["--config", str(directory / "knot.conf")]


def _bind(directory: Path, port: int, zone: Path) -> list[str]:
    (directory / "named.conf").write_text(f"""\
key "fleet" {{ algorithm hmac-sha256; secret "{SECRET}"; }};
options {{
  directory "{directory}";
  pid-file "{directory}/named.pid";
  session-keyfile "{directory}/session.key";
  listen-on port {port} {{ 127.0.0.1; }};
  listen-on-v6 {{ none; }};
  recursion no;
  dnssec-validation no;
  notify no;
}};
controls {{ }};
zone "{CATALOG}" {{ type primary; file "{zone}"; allow-transfer {{ key "fleet"; }}; }};
""")
    return ["-f", "-c", str(directory / "named.conf")]
