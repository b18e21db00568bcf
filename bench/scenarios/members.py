"""Measures how long Knot and BIND take to load 100,000 domains from rrdns's catalog zone."""

import socket
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path

from bench.loads.messages import message
from bench.loads.names import domain_names
from bench.measure.control import ask
from bench.measure.cpu import cpu_seconds
from bench.measure.options import Options
from bench.measure.running import free_port, started, workplace
from bench.report.tables import Section, display
from bench.scenarios.catalog import MEMBERS
from bench.scenarios.secondaries import SECRET, beside, transfers
from bench.servers import secondaries
from bench.servers.rrdns import variant
from bench.servers.secondaries import Place
from bench.servers.world import Job

_CONSUMERS = ("knot", "bind")
_PATIENCE_SECONDS = 1800.0
_AT_ONCE = 50
_PAUSE_SECONDS = 0.5


def of_a_catalog(options: Options) -> list[Section]:
    """Start each secondary empty, wait until it serves all domains, then add one more."""
    names = domain_names(options.size(MEMBERS, 200))
    lines = [
        "| secondary | serves all domains after, s | transfers/s | rrdns's CPU, s"
        " | secondary's CPU, s | serves an added domain after, s |",
        "|---|--:|--:|--:|--:|--:|",
    ]
    figures = {}
    for kind in _CONSUMERS:
        if options.only and kind not in options.only:
            continue
        found = _consumed(options, kind, names)
        if found is not None:
            all_after, ours, own, one_more = found
            rate = len(names) / all_after
            lines.append(
                f"| {display(kind)} | {all_after:.0f} | {rate:,.0f} | {ours:.1f} | {own:.1f} |"
                f" {one_more:.1f} |"
            )
            figures[kind] = all_after
    title = f"Secondaries load a catalog of {len(names):,} domains"
    missing = ["Not measured: it requires Knot or BIND."]
    return [Section("members", title, lines if figures else missing, figures)]


def _consumed(
    options: Options, kind: str, names: Sequence[str]
) -> tuple[float, float, float, float] | None:
    """Measure one secondary, or return None if it is not installed.

    Returns the seconds until it serves all names, the CPU seconds of rrdns and of the secondary,
    and the seconds until it serves a domain that is added later.
    """
    with ExitStack() as stack:
        own, port = stack.enter_context(workplace()), free_port()
        value, more = transfers(own, {kind: port}), "  - {profile: default, api: true}\n"
        server = variant("rrdns", options.executor, transfers=value, state=str(own), domains=more)
        (ours,) = stack.enter_context(started([server], Job(Path(), 0, domains=names)))
        directory = own / kind
        directory.mkdir()
        place = Place("127.0.0.1", port, "127.0.0.1", ours.port, SECRET, directory)
        command = secondaries.command(kind, place)
        if command is None:
            return None
        before, began = cpu_seconds(ours.pid), time.monotonic()
        pid = stack.enter_context(beside(command, directory))
        _wait_for(port, names)
        all_after = time.monotonic() - began
        spent = cpu_seconds(ours.pid) - before, cpu_seconds(pid)
        began = time.monotonic()
        ask(ours.directory / "rrdns.sock", "PUT", "/api/v1/domains/one-more.test", {})
        _wait_for(port, ["one-more.test"])
        return all_after, *spent, time.monotonic() - began


def _wait_for(port: int, names: Sequence[str]) -> None:
    """Return once all of these names have an MX; raises RuntimeError after half an hour."""
    end_at = time.monotonic() + _PATIENCE_SECONDS
    while names := list(_unanswered(port, names)):
        if time.monotonic() > end_at:
            raise RuntimeError(f"{len(names)} domains are missing, such as {names[0]}")
        time.sleep(_PAUSE_SECONDS)


def _unanswered(port: int, names: Sequence[str]) -> Iterator[str]:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(1)
        asking.connect(("127.0.0.1", port))
        for start in range(0, len(names), _AT_ONCE):
            left = dict(enumerate(names[start : start + _AT_ONCE]))
            try:
                for ident, name in left.items():
                    asking.send(message(ident, name, "MX"))
                for _ in range(len(left)):
                    reply = asking.recv(4096)
                    if reply[6:8] != b"\0\0":
                        left.pop(int.from_bytes(reply[:2], "big"), None)
            except OSError:
                # The secondary is busy or not listening yet.
                pass
            yield from left.values()
