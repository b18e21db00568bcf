"""The part that runs in its own network namespace: takes the SMTP server and a trial as JSON."""

import asyncio
import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import asdict
from pathlib import Path

from bench.failover.contestants import Contestant, Hosts, contestants
from bench.failover.events import (
    PORT,
    Kind,
    failing_addresses,
    healthy_addresses,
    prepare_namespace,
    victims,
)
from bench.failover.run import Trial
from bench.failover.watching import Asker, Plan, Seen, watch
from bench.loads.smtp import serving
from bench.measure.ending import end_in_order
from bench.measure.running import end, free_port, workplace


@contextmanager
def _running(contestant: Contestant, program: str, directory: Path, hosts: Hosts) -> Iterator[int]:
    """Run a DNS server, and yield its port on 127.0.0.1."""
    port = free_port()
    directory.mkdir()
    command = contestant.write(program, directory, port, hosts)
    with (directory / "output.txt").open("wb") as output:
        process = subprocess.Popen(
            command, stdout=output, stderr=output, cwd=directory, start_new_session=True
        )
    try:
        yield port
    finally:
        if process.poll() is not None:
            print((directory / "output.txt").read_text()[-2000:], file=sys.stderr)
        end(process)


def _plan(trial: Trial, contestant: Contestant, kind: Kind) -> Plan:
    if kind is Kind.FILTER and contestant.transaction_seconds is not None:
        return Plan(trial.patience, trial.settle, contestant.transaction_seconds, transactions=True)
    return Plan(trial.patience, trial.settle, contestant.interval_seconds)


async def _watch_all(smtp: Path, trial: Trial, stack: ExitStack) -> dict[str, dict[str, Seen]]:
    top = stack.enter_context(workplace())
    watches: dict[str, dict[str, asyncio.Task[Seen]]] = {}
    for number, contestant in enumerate(contestants(trial.baseline)):
        program = contestant.find()
        if program is None or (trial.only and contestant.name not in trial.only):
            continue
        # As many as fail, because gdnsd returns all addresses once more than half are down.
        healthy = healthy_addresses(number, trial.repeats)
        for address in healthy:
            stack.enter_context(serving(smtp, PORT, address))
        nodes, hosts = {}, {}
        for kind in map(Kind, trial.kinds):
            failing = failing_addresses(number, kind, trial.repeats)
            nodes[kind] = stack.enter_context(victims(smtp, kind, failing, top))
            hosts[kind.value] = [*failing, *healthy]
        port = stack.enter_context(_running(contestant, program, top / str(number), hosts))
        watches[contestant.name] = {}
        for kind, own in nodes.items():
            asker = stack.enter_context(closing(Asker(port, kind.value)))
            work = watch(asker, own, _plan(trial, contestant, kind))
            watches[contestant.name][kind.value] = asyncio.create_task(work)
    await asyncio.gather(*(task for own in watches.values() for task in own.values()))
    return {name: {k: task.result() for k, task in own.items()} for name, own in watches.items()}


def main() -> None:
    """Prepare the namespace, measure all servers at the same time, and print the times as JSON."""
    end_in_order()
    prepare_namespace()
    with ExitStack() as stack:
        times = asyncio.run(_watch_all(Path(sys.argv[1]), Trial(**json.loads(sys.argv[2])), stack))
    json.dump(times, sys.stdout, default=asdict)


if __name__ == "__main__":
    main()
