"""The part that runs in its own namespaces: takes a directory and a plan, and prints JSON."""

import json
import os
import shutil
import socket
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path

from bench.filters.mail import CLIENT_AFTER, CLIENT_BEFORE, Outcome, send_through
from bench.filters.programs import NotInstalledError
from bench.filters.results import Plan, Presence, Result, Run
from bench.filters.servers import SERVERS, Zone
from bench.filters.setups import SETUPS, Setup
from bench.filters.site import Daemon, Node, Site
from bench.loads.messages import message
from bench.measure.running import free_port

_POLL_SECONDS = 1.0
_QUERY_SECONDS = 10.0
# Many nodes share one rspamd, which delays their greetings while it scans a burst of mail.
_STAGGER_SECONDS = 0.2
_START_SECONDS = 120.0
# Generous, because the filters load their rules during the first messages.
_FIRST_MAIL_SECONDS = 120.0

# By setup and server: the time of each query, and whether the node was in the answer.
Answers = dict[str, dict[str, list[tuple[float, bool]]]]


def measure(directory: Path, plan: Plan) -> Run:
    """Run the plan, and return the result of each setup."""
    site = Site(directory)
    healthy = [site.node(), site.node()]
    results: dict[str, Result] = {}
    nodes: dict[str, Node] = {}
    events: list[Callable[[], object]] = []
    for name in plan.setups or SETUPS:
        try:
            nodes[name], event = SETUPS[name].build(site)
        except NotInstalledError as error:
            results[name] = Result(excluded=f"{error} is not installed")
        else:
            events.append(event)
    if not nodes:
        return Run(results)
    site.start()

    with ThreadPoolExecutor(len(nodes) + 1) as pool:

        def send_mail(source: str, patience_seconds: float) -> dict[str, Future[Outcome]]:
            sending = {}
            for name, node in nodes.items():
                sending[name] = pool.submit(
                    send_through, node, source, site.inbox, patience_seconds
                )
                time.sleep(_STAGGER_SECONDS)
            return sending

        first = send_mail(CLIENT_BEFORE, _FIRST_MAIL_SECONDS)
        before = {name: sent.result() for name, sent in first.items()}
        servers = _start_servers(directory, Zone(nodes, healthy, plan.transaction_seconds))
        watch = partial(_watch, servers, nodes, healthy[0], plan.max_lag_seconds)
        warm_up, warm_up_lag = watch(time.monotonic(), plan.warm_up_seconds)
        began = time.monotonic()
        for event in events:
            event()
        watching = pool.submit(watch, began, plan.watch_seconds)
        time.sleep(plan.settle_seconds)
        second = send_mail(CLIENT_AFTER, plan.mail_seconds)
        after = {name: sent.result() for name, sent in second.items()}
        answers, lag = watching.result()

    if plan.log_directory is not None:
        _copy_logs(directory, nodes, Path(plan.log_directory))
    for name in nodes:
        results[name] = Result(
            after[name].text,
            {server: Presence.of(seen) for server, seen in answers[name].items()},
            exclusion(
                SETUPS[name],
                before[name],
                after[name],
                [server for server, seen in warm_up[name].items() if not seen[-1][1]],
            ),
        )
    return Run(results, max(warm_up_lag, lag))


def exclusion(setup: Setup, before: Outcome, after: Outcome, early: Iterable[str]) -> str | None:
    """Return why a setup cannot be counted, or None.

    `early` are the servers that had already removed the node before its event.
    """
    if not before.works:
        return f"the node did not work at the start: {before.text}"
    if after.works == setup.broken:
        intended = "broken" if setup.broken else "working"
        return f"the node was meant to be {intended}, but the test result was '{after.text}'"
    if setup.broken and (names := ", ".join(early)):
        return f"removed before it broke, by {names}"
    return None


def _copy_logs(directory: Path, nodes: Mapping[str, Node], target: Path) -> None:
    setups = {node.postfix.directory: f"postfix-{name}" for name, node in nodes.items()}
    target.mkdir(parents=True, exist_ok=True)
    for log in directory.glob("*/log"):
        shutil.copy(log, target / f"{setups.get(log.parent, log.parent.name)}.log")


def _start_servers(directory: Path, zone: Zone) -> dict[str, Daemon]:
    servers = {}
    for server in SERVERS:
        program = server.find()
        if program is not None:
            own, port = directory / server.name.replace(" + ", "-"), free_port()
            own.mkdir()
            servers[server.name] = Daemon(server.write(program, own, port, zone), own, port)
            servers[server.name].start()
    deadline = time.monotonic() + _START_SECONDS
    for name, daemon in servers.items():
        while _query(daemon.port, next(iter(zone.nodes))) is None:
            if daemon.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{name} did not start: {daemon.log}")
            time.sleep(_POLL_SECONDS)
    return servers


def _watch(
    servers: Mapping[str, Daemon],
    nodes: Mapping[str, Node],
    control: Node,
    max_lag_seconds: float,
    began: float,
    seconds: float,
) -> tuple[Answers, float]:
    """Query all servers repeatedly; return their answers and the longest lag.

    The lag is the time for one round of queries and for the greeting of a healthy node.
    """
    answers: Answers = {host: defaultdict(list) for host in nodes}
    last_round, lag_seconds = time.monotonic(), 0.0
    while True:
        # On an overloaded machine, working nodes greet too late and are rightly removed.
        with suppress(TimeoutError), socket.socket() as client:
            client.settimeout(max_lag_seconds)
            client.connect((control.address, 25))
            client.recv(1024)
        lag_seconds = max(lag_seconds, time.monotonic() - last_round)
        last_round = time.monotonic()
        for name, daemon in servers.items():
            for host, node in nodes.items():
                response = _query(daemon.port, host)
                if response is None:
                    raise RuntimeError(f"{name} returned no address for {host}: {daemon.log}")
                present = b"\0\4" + socket.inet_aton(node.address) in response
                answers[host][name].append((time.monotonic() - began, present))
        if time.monotonic() > began + seconds:
            return answers, lag_seconds
        time.sleep(_POLL_SECONDS)


def _query(port: int, host: str) -> bytes | None:
    """Return the response to an A query, or None if there is none with an answer."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(_QUERY_SECONDS)
        client.connect(("127.0.0.1", port))
        try:
            client.send(message(1, f"{host}.example.com", "A"))
            response = client.recv(4096)
        except OSError:
            return None
    return response if response[6:8] != b"\0\0" else None


def main() -> None:
    """Measure and print."""
    if os.getpid() != 1:
        sys.exit("this module changes routes and mounts: run python -m bench.filters instead")
    run = measure(Path(sys.argv[1]), Plan(**json.loads(sys.argv[2])))
    json.dump(asdict(run), sys.stdout)


if __name__ == "__main__":
    main()
