"""Measures the time from a health state change to the first changed answer.

A node is removed by a 421 greeting or by an override, while its host is queried continuously. The
time starts when the greeting or the override request is sent, so it includes reading the greeting
or handling the HTTP request.
"""

import re
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from bench.loads.messages import message
from bench.loads.names import domain_names
from bench.loads.smtp import Peer, serving
from bench.measure.control import ask, connected, receive, send
from bench.measure.options import Options
from bench.measure.running import Running, free_port, started, workplace
from bench.report.tables import Section, markdown_table, with_spread
from bench.servers.rrdns import variant
from bench.servers.world import Job

DOMAINS = 100_000
NODES = 50
CHANGES = 20
_POOL = 3  # nodes behind the host that is queried
_WATCHED = "127.3.0.1"
_INTERVAL_SECONDS = 0.3
# Longer than the server waits to combine changes, so that each change is published alone.
_PAUSE_SECONDS = 0.15
_PATIENCE_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class Watch:
    """Queries the host whose node is removed and restored."""

    asking: socket.socket
    query: bytes

    def until(self, *, answered: bool) -> float:
        """Query until the node is present (`answered`) or absent; return the monotonic time.

        Raises TimeoutError.
        """
        end = time.monotonic() + _PATIENCE_SECONDS
        address = socket.inet_aton(_WATCHED)
        while time.monotonic() < end:
            self.asking.send(self.query)
            reply = self.asking.recv(4096)
            if (address in reply) == answered:
                return time.monotonic()
        raise TimeoutError(f"the answers did not change within {_PATIENCE_SECONDS:g} s")


def after_a_verdict(options: Options) -> list[Section]:
    """Remove and restore one node repeatedly, by failed health checks and by overrides."""
    title = f"Health state change to changed answer, {options.executor} executor"
    return [measure(options, "publish", title)]


def measure(
    options: Options, key: str, title: str, domains: int = DOMAINS, **settings: Any
) -> Section:
    """Measure one rrdns and return its section; `settings` go to `servers.rrdns.write`."""
    names = domain_names(options.size(domains, 500))
    port, watched_port = free_port(), free_port()
    server = variant(
        "rrdns",
        options.executor,
        answers=False,
        health=f"check: ehlo, port: {port}",
        nodes=nodes(watched_port),
        hosts="      watched: {role: primary, pool: watched}\n",
        **settings,
    )
    count = options.size(CHANGES, 3)
    with (
        workplace() as directory,
        serving(options.smtp, port),
        serving(options.smtp, watched_port, _WATCHED, directory / "connections") as peer,
        started([server], Job(Path(), 0, domains=names)) as (one,),
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking,
    ):
        asking.settimeout(_PATIENCE_SECONDS)
        asking.connect(("127.0.0.1", one.port))
        watch = Watch(asking, message(1, "watched.example.com", "A"))
        watch.until(answered=True)
        compiled: list[float] = []

        def changed() -> None:
            compiled.append(_publish_seconds(one))

        by_probe = [_by_probe(watch, peer, changed) for _ in range(count)]
        by_override = [_by_override(watch, one, changed) for _ in range(count)]
    samples = {
        name: [one * 1e3 for one in seconds]
        for name, seconds in (
            ("verdict_ms", by_probe),
            ("override_ms", by_override),
            ("compile_ms", compiled),
        )
    }
    labels = (
        "from a 421 greeting to the first changed answer",
        "from an override request to the first changed answer",
        "of which compiling and publishing, by the server's own metric",
    )
    rows = [
        (label, with_spread(times), f"{max(times):.2f}")
        for label, times in zip(labels, samples.values(), strict=True)
    ]
    lines = [
        f"{count} changes of each kind, with {len(names):,} domains and {NODES} nodes. One failed"
        " check removes the node here, and the wait for that check is not included.",
        "",
        *markdown_table(("interval", "median, ms", "longest, ms"), rows),
    ]
    return Section(key, title, lines).with_samples(samples)


def nodes(watched_port: int) -> str:
    """Return the YAML lines for all nodes; the node that will fail is checked on its own port."""
    watched = (
        f"{{port: {watched_port}, interval: {_INTERVAL_SECONDS}, "
        f"fast_interval: {_INTERVAL_SECONDS}, fall: 1, rise: 1, damping: false}}"
    )
    lines = [f"  watched: {{primary: {_WATCHED}, pool: watched, health: {watched}}}\n"]
    for number in range(1, NODES):
        pool = ", pool: watched" if number < _POOL else ""
        lines.append(
            f"  node{number}: {{primary: 127.1.0.{number}, secondary: 127.2.0.{number}{pool}}}\n"
        )
    return "".join(lines)


def _by_probe(watch: Watch, peer: Peer, changed: Callable[[], None]) -> float:
    peer.refuse()
    seen = watch.until(answered=False)
    greeted = max(at for at, _ in peer.connections() if at < seen)
    changed()
    peer.accept()
    watch.until(answered=True)
    time.sleep(_PAUSE_SECONDS)
    return seen - greeted


def _by_override(watch: Watch, server: Running, changed: Callable[[], None]) -> float:
    control, path = server.directory / "rrdns.sock", "/api/v1/nodes/watched"
    connection = connected(control)
    try:
        began = time.monotonic()
        send(connection, "PUT", path, {"state": "down"})
        seen = watch.until(answered=False)
        receive(connection)
    finally:
        connection.close()
    changed()
    ask(control, "PUT", path, {"state": "auto"})
    watch.until(answered=True)
    time.sleep(_PAUSE_SECONDS)
    return seen - began


def _publish_seconds(server: Running) -> float:
    text = ask(server.directory / "rrdns.sock", "GET", "/metrics")
    found = re.search(r"^rrdns_table_publish_seconds (\S+)", text, re.MULTILINE)
    if found is None:
        raise RuntimeError("no rrdns_table_publish_seconds in the metrics")
    return float(found[1])
