"""Compares the failover time and idle cost of a three-server cluster with a single server.

All four servers check the same nodes at the same time, in a private network namespace.
"""

import argparse
import asyncio
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from statistics import median
from typing import Any

from bench.failover.events import PORT, Kind, Victim, prepare_namespace
from bench.failover.outage import waits
from bench.failover.watching import Asker
from bench.loads import smtp
from bench.measure.control import ask
from bench.measure.cpu import spent, usage
from bench.measure.ending import end_in_order, run
from bench.measure.running import end, free_port
from bench.report.tables import Section, figure_table, relative
from bench.servers.world import installed

TITLE = "Failover in a cluster of three"
ALONE, MEMBERS = "alone", ("ns1", "ns2", "ns3")
_NODES = ("127.60.0.1", "127.60.0.2", "127.60.0.3")
_OVERRIDDEN = "node2"
_REST_PORT = 2525
_READY_SECONDS = 60.0
_PATIENCE_SECONDS = 30.0
_TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
find_etcd = installed("etcd")


@dataclass(frozen=True, slots=True)
class Plan:
    """The sizes and durations of the cluster comparison.

    The pause between two node failures is random, from `apart_seconds` to twice that, so that
    failures are not in step with the checks. Each etcd outage lasts `outage_seconds`.
    """

    deaths: int = 21
    targets: int = 200
    rest_seconds: float = 30.0
    apart_seconds: float = 3.0
    overrides: int = 5
    outage_seconds: float = 3.0


@dataclass(slots=True)
class Seen:
    """The raw measurements of the cluster comparison; times are in seconds.

    `out` has each server's failover time for each failure. `cores` is each idle server's share of a
    core, and `writes` the etcd writes per member and second. `overrides` are the times until an
    override reached the last member. `waits` are DNS latencies during the etcd outages.
    """

    out: list[dict[str, float]] = field(default_factory=list)
    cores: dict[str, float] = field(default_factory=dict)
    writes: float = 0.0
    overrides: list[float] = field(default_factory=list)
    waits: list[float] = field(default_factory=list)


def compare(program: Path, plan: Plan) -> Section:
    """Run the cluster comparison in a network namespace; raises RuntimeError on failure."""
    if find_etcd() is None:
        return Section("together", TITLE, ["Not measured: it requires etcd."])
    words = ["unshare", "--net", sys.executable, "-m", "bench.failover.together"]
    words += [str(program), *(str(value) for value in asdict(plan).values())]
    limit = 2 * _READY_SECONDS + plan.rest_seconds + 3 * plan.outage_seconds
    limit += (plan.deaths + plan.overrides) * 2 * _PATIENCE_SECONDS
    done = run(words, limit)
    if done.returncode != 0:
        raise RuntimeError(f"the comparison failed: {done.stderr[-2000:]}")
    return section(Seen(**json.loads(done.stdout)), plan)


def section(seen: Seen, plan: Plan) -> Section:
    """Return the report section for the cluster comparison."""
    alone = [one[ALONE] for one in seen.out]
    last = [max(one[name] for name in MEMBERS) for one in seen.out]
    spreads = [max(own := [one[name] for name in MEMBERS]) - min(own) for one in seen.out]
    busiest = max(seen.cores[name] for name in MEMBERS)
    p99 = sorted(seen.waits)[len(seen.waits) * 99 // 100]
    values = {
        "failover of the single server, s": _median_and_longest(alone),
        "failover of the last cluster member, s": _median_and_longest(last),
        "from the first member to the last, s": _median_and_longest(spreads),
        "from an override to the last member's answer, s": _median_and_longest(seen.overrides),
        "core usage when idle: busiest member": f"{busiest:.1%}",
        "core usage when idle: single server": f"{seen.cores[ALONE]:.1%}",
        "etcd writes per member and second when idle": f"{seen.writes:.2f}",
        "p99 latency while etcd is paused, slow or down, ms": f"{p99 * 1e3:.1f}",
    }
    lines = [
        f"Three cluster members and a single server check the same {plan.targets} addresses, with"
        f" the defaults but without flap damping. One node dies {len(alone)} times and refuses"
        " connections.",
        "",
        *figure_table(values),
    ]
    figures = {
        "apart": max(spreads),
        "core": busiest * 100,
        "writes": seen.writes,
        "override": max(seen.overrides),
        "p99": p99 * 1e3,
    }
    return Section("together", TITLE, lines, figures).with_samples({"ratio": relative(last, alone)})


def _median_and_longest(seconds: Sequence[float]) -> str:
    return f"median {median(seconds):.2f}, longest {max(seconds):.2f}"


# Everything below runs inside the network namespace.


def configuration(directory: Path, port: int, targets: int, cluster: str) -> str:
    """Return a server's configuration; `cluster` is that YAML key, or empty for a single server."""
    rest = "".join(
        f"  rest{number}: {{rest: 127.61.{number // 250}.{number % 250 + 1},"
        f" health: {{port: {_REST_PORT}}}}}\n"
        for number in range(targets - len(_NODES))
    )
    nodes = "".join(f"  node{one.rsplit('.', 1)[1]}: {{primary: {one}}}\n" for one in _NODES)
    host = "      rest: {role: rest}\n" if rest else ""
    return f"""\
server:
  listen: ["127.0.0.1:{port}"]
  http: null
  control: {directory}/control.sock
  state_directory: null
health: {{damping: false}}
{cluster}nodes:
{nodes}{rest}zones:
  example.com:
    nameservers: {{ns1: [127.0.0.1]}}
    hosts:
      {Kind.DEATH.value}: {{role: primary}}
{host}"""


@contextmanager
def _running(command: Sequence[str], directory: Path) -> Iterator[int]:
    directory.mkdir(exist_ok=True)
    with (directory / "output.txt").open("wb") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output, start_new_session=True)
    try:
        yield process.pid
    finally:
        if process.poll() is not None:
            sys.stderr.write((directory / "output.txt").read_text()[-2000:])
        end(process)


def _status(directory: Path) -> dict[str, Any]:
    with suppress(OSError):
        return dict(json.loads(ask(directory / "control.sock", "GET", "/api/v1/status")))
    return {}


def _are_settled(top: Path) -> bool:
    """Return whether every server sees each node up, and each member has the votes of all."""
    found = {name: _status(top / name).get("nodes", []) for name in (ALONE, *MEMBERS)}
    return all(
        nodes
        and all(
            node["probed"]["state"] == "up" and (name == ALONE or len(node["votes"]) == 3)
            for node in nodes
        )
        for name, nodes in found.items()
    )


async def _settle(top: Path) -> None:
    end = time.monotonic() + _READY_SECONDS
    while not _are_settled(top):
        if time.monotonic() > end:
            raise RuntimeError(f"not every server saw all nodes up within {_READY_SECONDS:g} s")
        await asyncio.sleep(0.5)


def _revision(endpoint: str) -> int:
    words = ["etcdctl", f"--endpoints={endpoint}", "get", "/", "--write-out=json"]
    done = subprocess.run(
        words, capture_output=True, check=True, env={"ETCDCTL_API": "3", **os.environ}
    )
    return int(json.loads(done.stdout)["header"]["revision"])


async def _rest(pids: dict[str, int], endpoint: str, seconds: float, seen: Seen) -> None:
    revision, began = _revision(endpoint), time.monotonic()
    before = {name: usage(pid) for name, pid in pids.items()}
    await asyncio.sleep(seconds)
    took = time.monotonic() - began
    for name, pid in pids.items():
        seen.cores[name] = spent(before[name], usage(pid), _TICKS_PER_SECOND) / took
    seen.writes = (_revision(endpoint) - revision) / took / len(MEMBERS)


async def _override(control: Path, ports: Sequence[int], state: str) -> float:
    """Set an override on one member; return the seconds until the answers of all members change."""
    body = {"state": state}
    overriding = asyncio.to_thread(ask, control, "PUT", f"/api/v1/nodes/{_OVERRIDDEN}", body)
    with ExitStack() as stack:
        askers = [
            stack.enter_context(closing(Asker(port, Kind.DEATH, _NODES[1]))) for port in ports
        ]
        watching = (
            asker.took(lambda: None, answered=state != "down", patience=_PATIENCE_SECONDS)
            for asker in askers
        )
        request = asyncio.create_task(overriding)
        found = await asyncio.gather(*watching)
        await request
    return max(_PATIENCE_SECONDS if at is None else at for at in found)


async def _watch(program: Path, plan: Plan, stack: ExitStack) -> Seen:
    top = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rrdns-together-")))
    endpoint, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    etcd = [
        *(str(find_etcd()), f"--data-dir={top}/data", "--log-level=error"),
        *(f"--listen-client-urls={endpoint}", f"--advertise-client-urls={endpoint}"),
        *(f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"),
        f"--initial-cluster=default={peer}",
    ]
    store = stack.enter_context(_running(etcd, top / "etcd"))
    stack.enter_context(smtp.serving(program, _REST_PORT))
    for address in _NODES[1:]:
        stack.enter_context(smtp.serving(program, PORT, address))
    victim = Victim(Kind.DEATH, program, _NODES[0], smtp.start(program, PORT, _NODES[0]))
    stack.callback(lambda: smtp.stop(victim.peer))
    pids, askers, ports = {}, {}, {}
    for name in (ALONE, *MEMBERS):
        port, own = free_port(), top / name
        ports[name] = port
        own.mkdir()
        cluster = f"cluster: {{name: {name}, etcd: {{endpoints: ['{endpoint}']}}}}\n"
        text = configuration(own, port, plan.targets, "" if name == ALONE else cluster)
        (own / "rrdns.yaml").write_text(text)
        command = [sys.executable, "-m", "rrdns", "-c", str(own / "rrdns.yaml"), "serve"]
        pids[name] = stack.enter_context(_running(command, own))
        askers[name] = stack.enter_context(closing(Asker(port, Kind.DEATH, victim.address)))
    seen, source = Seen(), random.Random(1)
    await _settle(top)
    await _rest(pids, endpoint, plan.rest_seconds, seen)
    for _ in range(plan.deaths):
        await asyncio.sleep(plan.apart_seconds * source.uniform(1.0, 2.0))
        await _settle(top)
        victim.fail()
        watching = (
            asker.took(lambda: None, answered=False, patience=_PATIENCE_SECONDS)
            for asker in askers.values()
        )
        found = dict(zip(askers, await asyncio.gather(*watching), strict=True))
        victim.recover()
        seen.out.append(
            {name: _PATIENCE_SECONDS if at is None else at for name, at in found.items()}
        )
    await _settle(top)
    members = [ports[name] for name in MEMBERS]
    for _ in range(plan.overrides):
        for state in ("down", "auto"):
            seen.overrides.append(
                await _override(top / MEMBERS[0] / "control.sock", members, state)
            )
    seen.waits = await waits([askers[name] for name in MEMBERS], store, plan.outage_seconds)
    return seen


def main() -> int:
    """Prepare the namespace, measure all servers, and print the results as JSON."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the compiled programs/smtp.c")
    parser.add_argument("deaths", type=int)
    parser.add_argument("targets", type=int)
    parser.add_argument("rest_seconds", type=float)
    parser.add_argument("apart_seconds", type=float)
    parser.add_argument("overrides", type=int)
    parser.add_argument("outage_seconds", type=float)
    options = vars(parser.parse_args())
    program = options.pop("program")
    end_in_order()
    prepare_namespace()
    with ExitStack() as stack:
        seen = asyncio.run(_watch(program, Plan(**options), stack))
    json.dump(asdict(seen), sys.stdout)
    return 0


if __name__ == "__main__":
    sys.exit(main())
