"""Measures how fast Knot, BIND, NSD and PowerDNS, as secondaries, follow a changed answer."""

import base64
import socket
import subprocess
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from bench.loads.messages import message
from bench.measure.control import ask
from bench.measure.options import Options
from bench.measure.running import Running, end, free_port, started, workplace
from bench.report.tables import Section, display, markdown_table, with_spread
from bench.servers import secondaries
from bench.servers.rrdns import variant
from bench.servers.secondaries import KINDS, Place
from bench.servers.world import PRIMARIES

CHANGES = 15
SECRET = base64.b64encode(b"0123456789abcdef0123456789abcdef").decode()
CATALOG = "catalog.example.com"
_PATIENCE_SECONDS = 60.0
_POLL_SECONDS = 0.01
_TOLD = "rrdns's NOTIFY"
_PAUSE_SECONDS = 1.5


def transfers(directory: Path, ports: Mapping[str, int], listener: int | None = None) -> str:
    """Return the YAML value of `transfers`, for secondaries on the given ports.

    `listener` is the port of a socket that gets unsigned NOTIFY messages. Unsigned transfers are
    allowed too, because PowerDNS uses no key for the member zones of a catalog.
    """
    (directory / "fleet.key").write_text(SECRET)
    entries = [f"{{address: 127.0.0.1, port: {port}, key: fleet}}" for port in ports.values()]
    entries += ["{address: 127.0.0.1, key: fleet, notify: false}"]
    without_key = "notify: false" if listener is None else f"port: {listener}"
    entries += [f"{{address: 127.0.0.1, {without_key}}}"]
    return (
        f"{{keys: {{fleet: {{secret_file: {directory}/fleet.key}}}}, "
        f"secondaries: [{', '.join(entries)}], catalog: {{name: {CATALOG}}}}}"
    )


def of_four_makes(options: Options) -> list[Section]:
    """Remove and restore a node repeatedly, and time each secondary's changed answer."""
    ports = {kind: free_port() for kind in KINDS}
    with ExitStack() as stack:
        own = stack.enter_context(workplace())
        told = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        told.bind(("127.0.0.1", 0))
        value = transfers(own, ports, told.getsockname()[1])
        server = variant("rrdns", options.executor, transfers=value)
        (primary,) = stack.enter_context(started([server]))
        watched = {"rrdns": primary.port}
        for kind, port in ports.items():
            directory = own / kind
            directory.mkdir()
            place = Place("127.0.0.1", port, "127.0.0.1", primary.port, SECRET, directory)
            command = secondaries.command(kind, place)
            if command is not None:
                stack.enter_context(beside(command, directory))
                watched[kind] = port
        times: dict[str, list[float]] = {kind: [] for kind in (_TOLD, *watched)}
        with ThreadPoolExecutor(len(watched) + 1) as threads:

            def seen_by_all(*, answered: bool) -> dict[str, float]:
                looks = {
                    kind: threads.submit(_changed_at, port, answered=answered)
                    for kind, port in watched.items()
                }
                return {kind: look.result() for kind, look in looks.items()}

            seen_by_all(answered=True)
            for _ in range(options.size(CHANGES, 1)):
                for state, answered in (("down", False), ("auto", True)):
                    time.sleep(_PAUSE_SECONDS)
                    while _acknowledged(told, _POLL_SECONDS):
                        pass
                    began = time.monotonic()
                    told_at = threads.submit(_told_at, told)
                    _order(primary, state)
                    for kind, at in seen_by_all(answered=answered).items():
                        times[kind].append(at - began)
                    times[_TOLD].append(told_at.result() - began)
    notified = times.pop(_TOLD)
    # The answers are polled, so a NOTIFY can arrive before the changed answer is seen.
    delay = max(0.0, *(at - seen for at, seen in zip(notified, times["rrdns"], strict=True)))
    rows = [(display(kind), with_spread(own), f"{max(own):.2f}") for kind, own in times.items()]
    lines = [
        f"The time from an override to each server's changed answer, for {len(notified)} overrides"
        f" that remove or restore a node. The answers are polled every {_POLL_SECONDS:g} s.",
        "",
        *markdown_table(("server", "median, s", "longest, s"), rows),
        "",
        f"No NOTIFY came over {max(delay, _POLL_SECONDS):.2f} s after rrdns's changed answer.",
    ]
    section = Section("secondaries", "Failover through secondaries", lines, {"told": delay})
    return [section.with_samples(times)]


def _order(server: Running, state: str) -> None:
    ask(server.directory / "rrdns.sock", "PUT", "/api/v1/nodes/server1", {"state": state})


def _acknowledged(told: socket.socket, seconds: float) -> bytes | None:
    """Receive and acknowledge the next NOTIFY; return None if none arrives within `seconds`."""
    told.settimeout(seconds)
    try:
        packet, primary = told.recvfrom(4096)
    except TimeoutError:
        return None
    told.sendto(packet[:2] + bytes([packet[2] | 0x80]) + packet[3:], primary)
    return packet


def _told_at(told: socket.socket) -> float:
    """Wait for a NOTIFY for example.com, and return its monotonic arrival time."""
    while packet := _acknowledged(told, _PATIENCE_SECONDS):
        if packet[12:].startswith(b"\7example\3com\0"):
            return time.monotonic()
    raise RuntimeError(f"rrdns sent no NOTIFY within {_PATIENCE_SECONDS} s")


def _changed_at(port: int, *, answered: bool) -> float:
    """Poll until the first node is present (`answered`) or absent; return the monotonic time."""
    query, address = message(1, "mx1.example.com", "A"), socket.inet_aton(PRIMARIES[0])
    end_at = time.monotonic() + _PATIENCE_SECONDS
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(0.5)
        asking.connect(("127.0.0.1", port))
        while time.monotonic() < end_at:
            try:
                asking.send(query)
                reply = asking.recv(4096)
            except OSError:
                continue
            if reply[6:8] != b"\0\0" and (address in reply) is answered:
                return time.monotonic()
            time.sleep(_POLL_SECONDS)
    raise RuntimeError(f"the answer on port {port} did not change within {_PATIENCE_SECONDS} s")


@contextmanager
def beside(command: list[str], directory: Path) -> Iterator[int]:
    """Run another server; yields its process id."""
    with (directory / "output.txt").open("wb") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output, start_new_session=True)
    try:
        yield process.pid
    finally:
        end(process)
