"""Measures failover time and response times while the benchmark attacks its own rrdns.

The attack programs run at low priority on the load generator's core, so that they do not delay the
measuring clients there.
"""

import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial

from bench.loads import attacking, hostile, unread
from bench.loads.noticing import Noticed, notice, percentile
from bench.loads.smtp import serving
from bench.measure.control import ask
from bench.measure.cores import load_cpu, pinned
from bench.measure.options import Options
from bench.measure.running import Running, free_port, started
from bench.report.tables import Section, markdown_table
from bench.servers.rrdns import variant
from bench.servers.world import Server

_WATCHED, _OTHERS, _HOSTILE = "127.3.0.1", ("127.3.0.2", "127.3.0.3"), "127.3.0.4"
# With these settings, a hung node is removed within five seconds.
_HEALTH = (
    "interval: 500ms, fast_interval: 500ms, connect_timeout: 2s, banner_timeout: 2s, damping: false"
)
_SETTLING_SECONDS = 1.0
_CROWD = 2_000


@dataclass(frozen=True, slots=True)
class Ports:
    """The ports of rrdns's HTTP server, of the healthy nodes, and of the node that hangs."""

    http: int
    smtp: int
    watched: int


@dataclass(frozen=True, slots=True)
class Attack:
    """An attack: its label, the function that runs it, and the number of addresses of mx1."""

    words: str
    made: Callable[[Running, Ports], AbstractContextManager[None]]
    addresses: int = 1
    is_log_read: bool = True


@contextmanager
def _nothing(_server: Running, _ports: Ports) -> Iterator[None]:
    yield


@contextmanager
def _program(words: list[str], environment: Mapping[str, str] = os.environ) -> Iterator[None]:
    """Run a Python program on the load generator's core; yield after its first line of output."""
    command = [*pinned(load_cpu()), sys.executable, *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as process:
        assert process.stdout is not None
        try:
            if not process.stdout.readline():
                raise RuntimeError(f"the attack program exited: {words}")
            yield
        finally:
            process.kill()


def _flood(
    kind: str, sources: int, connections: int, server: Running, ports: Ports
) -> AbstractContextManager[None]:
    port = ports.http if kind == "pages" else server.port
    numbers = ["--sources", str(sources), "--connections", str(connections)]
    return _program([attacking.__file__, kind, str(port), *numbers])


def _handshakes(server: Running, ports: Ports) -> AbstractContextManager[None]:
    place = f"{_HOSTILE}:{ports.smtp}"
    return _program([hostile.__file__, place], hostile.environment(server.directory))


@contextmanager
def _hanging_file(server: Running, _ports: Ports) -> Iterator[None]:
    """Reload repeatedly from a domain file whose reads block, as on a dead disk."""
    domains, over = server.directory / "domains.txt", threading.Event()
    domains.unlink()
    os.mkfifo(domains)

    def reload() -> None:
        while not over.is_set():
            with suppress(RuntimeError):  # the reload is expected to fail
                ask(server.directory / "rrdns.sock", "POST", "/api/v1/reload")

    thread = threading.Thread(target=reload)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


ATTACKS = (
    Attack("none", _nothing),
    Attack(
        "1,000 TCP connections from 20 addresses pipeline valid queries",
        partial(_flood, "pipelined", 20, 50),
    ),
    Attack("200 TCP connections send 100 KB of queries each", partial(_flood, "bursts", 20, 10)),
    Attack(
        "50 TCP connections send 64 KiB messages full of EDNS options",
        partial(_flood, "huge", 1, 50),
    ),
    Attack("a node offers only an 8192-bit TLS key exchange", _handshakes),
    Attack("the log goes to a full pipe", _nothing, is_log_read=False),
    Attack(
        f"90 clients poll the HTTP endpoints, with {_CROWD:,} addresses configured",
        partial(_flood, "pages", 9, 10),
        addresses=_CROWD,
    ),
    Attack("reloads read from a hung disk", _hanging_file),
)


def on_the_checks(options: Options) -> list[Section]:
    """Hang a node under each attack, while querying over UDP and TCP and setting overrides."""
    rows = {attack.words: _under(attack, options) for attack in ATTACKS}
    ordinary = rows[ATTACKS[0].words].out_seconds
    heads = (
        *("attack", "failover, s", "UDP p99, ms", "TCP p99, ms"),
        *("slowest override, ms", "slowest status request, ms"),
    )
    lines = [
        "One trial per attack: a node hangs, while clients send queries and an operator sets"
        " overrides. The timeouts are shortened to 2 s, so the failover times can be compared only"
        " with each other.",
        "",
        *markdown_table(heads, ([words, *_cells(row)] for words, row in rows.items())),
    ]
    figures = {
        "out": max(row.out_seconds for row in rows.values()) / ordinary,
        "udp_ms": max(percentile(row.udp) for row in rows.values()) * 1e3,
        "tcp_ms": max(percentile(row.tcp) for row in rows.values()) * 1e3,
        "override_ms": max(max(row.overrides) for row in rows.values()) * 1e3,
    }
    title = f"Failover under attack, {options.executor} executor"
    return [Section("attacks", title, lines, figures)]


def _cells(row: Noticed) -> list[str]:
    clients = [f"{percentile(times) * 1e3:.1f}" for times in (row.udp, row.tcp)]
    operator = [f"{max(times) * 1e3:.0f}" for times in (row.overrides, row.statuses)]
    return [f"{row.out_seconds:.1f}", *clients, *operator]


def _under(attack: Attack, options: Options) -> Noticed:
    ports = Ports(free_port(), free_port(), free_port())
    with ExitStack() as stack:
        for address in _OTHERS:
            stack.enter_context(serving(options.smtp, ports.smtp, address))
        node = stack.enter_context(serving(options.smtp, ports.watched, _WATCHED))
        (server,) = stack.enter_context(started([_server(attack, options.executor, ports)]))
        stack.enter_context(attack.made(server, ports))
        time.sleep(_SETTLING_SECONDS)
        return notice(server, "watched.example.com", _WATCHED, node.freeze)


def _server(attack: Attack, executor: str, ports: Ports) -> Server:
    crowd = ", ".join(f"127.4.{n // 250}.{n % 250 + 1}" for n in range(attack.addresses))
    server = variant(
        "rrdns",
        executor,
        answers=False,
        http=f'"127.0.0.1:{ports.http}"',
        health=f"port: {ports.smtp}, {_HEALTH}",
        nodes=f"""\
  watched: {{primary: {_WATCHED}, pool: watched, health: {{port: {ports.watched}}}}}
  other0: {{primary: {_OTHERS[0]}, pool: watched}}
  other1: {{primary: {_OTHERS[1]}, pool: watched}}
  hostile: {{primary: {_HOSTILE}, pool: hostile, health: {{check: starttls}}}}
  crowd: {{primary: [{crowd}], secondary: 127.5.0.1, health: {{check: none}}}}
""",
        hosts="""\
      watched: {role: primary, pool: watched}
      hostile: {role: primary, pool: hostile}
""",
    )
    if attack.is_log_read:
        return server
    return replace(
        server,
        write=lambda program, job: [sys.executable, unread.__file__, *server.write(program, job)],
    )
