"""No healthy node is removed when the server, or only its event loop, stalls for some seconds.

Half of the hundreds of SMTP servers stall too, as in a paused virtual machine, so their replies are
missing when the checks resume. With `fall: 1`, a single counted failure would remove an address.
"""

import json
import signal
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.error import HTTPError

import pytest
from support.machines.ports import free_port
from support.machines.processes import Background, background
from support.servers.forking import NEW_PROCESS
from support.servers.serving import configuration, fetch, serving
from support.waiting import wait_until
from support.wire.asking import Dig

pytestmark = pytest.mark.slow

HALF = 200
STALL_SECONDS = 16.0
PEERS = Path(__file__).parent.parent / "support" / "smtp" / "thousands.py"
# The EHLO names of the server and of the script below.
CLIENTS = ("server.test", "blocked.test")
# The timeouts are shorter than the stall, but far longer than an SMTP reply takes on a busy
# machine. Without transactions, every EHLO that the test counts belongs to a fast check.
HEALTH = (
    "helo: server.test, transaction: false, fall: 1,"
    " connect_timeout: 15s, banner_timeout: 15s, command_timeout: 15s"
)
# A script that runs the real scheduler and health checks, and blocks its event loop on a signal. On
# exit it prints the states of its targets.
BLOCKED = """
import asyncio, json, signal, sys, time
from rrdns.prober.scheduler import Scheduler
from rrdns.model.targets import ProbeSettings, Target

seconds, *groups = json.loads(sys.argv[1])

def targets(port, addresses):
    settings = ProbeSettings(port=port, helo="blocked.test", fall=1, connect_timeout_seconds=15.0,
                             banner_timeout_seconds=15.0, command_timeout_seconds=15.0)
    return [Target(address, settings) for address in addresses]

async def main():
    loop = asyncio.get_running_loop()
    scheduler = Scheduler(concurrency=500, on_change=lambda _key, _state: None)
    blocked = asyncio.Event()

    def block():
        time.sleep(seconds)
        blocked.set()

    loop.add_signal_handler(signal.SIGUSR1, block)
    scheduler.set_targets([one for group in groups for one in targets(*group)])
    async with asyncio.timeout(120):
        while any(state.verdict == "unknown" for state in scheduler.states.values()):
            await asyncio.sleep(0.05)
    print("before", *{state.verdict for state in scheduler.states.values()}, flush=True)
    await blocked.wait()
    stalled_until = loop.time()
    while not scheduler.voided:
        await asyncio.sleep(0.05)
    print("resumed", flush=True)
    async with asyncio.timeout(120):
        while min(state.fast.last_at for state in scheduler.states.values()) < stalled_until:
            await asyncio.sleep(0.05)
    seen = {"after": sorted({state.verdict for state in scheduler.states.values()}),
            "void": scheduler.voided, "failures": len(scheduler.failures)}
    await scheduler.close()
    print(json.dumps(seen))

asyncio.run(main())
"""


def addresses(block: int) -> list[str]:
    return [f"127.{block}.{number // 250}.{number % 250 + 1}" for number in range(HALF)]


@contextmanager
def peers(directory: Path) -> Iterator[list[tuple[Background, int]]]:
    """Run two SMTP server processes with slow greetings, so that many checks are in progress."""
    command = [sys.executable, str(PEERS), "0.0.0.0", "1.2"]
    with (
        background(command, directory / "one.log") as one,
        background(command, directory / "two.log") as two,
    ):
        yield [(each, int(each.wait_for_output("\n").split()[1])) for each in (one, two)]


def write(path: Path, port: int, http: int, groups: list[tuple[int, list[str]]]) -> None:
    nodes = {
        f"server{smtp}-{number}": f"{address}, health: {{port: {smtp}}}"
        for smtp, group in groups
        for number, address in enumerate(group)
    }
    path.write_text(
        configuration(
            listen=[f"127.0.0.1:{port}"],
            nodes=nodes,
            directory=path.parent,
            http=f'"127.0.0.1:{http}"',
            health=HEALTH,
        )
    )


def metric(http: int, name: str) -> list[float]:
    page = fetch(f"http://127.0.0.1:{http}/metrics")
    return [float(line.split()[-1]) for line in page.splitlines() if line.startswith(name)]


def is_well(http: int) -> bool:
    with suppress(HTTPError):
        return fetch(f"http://127.0.0.1:{http}/healthz") == "ok\n"
    return False


def test_a_stall_blames_no_node(tmp_path: Path, port: int) -> None:
    http = free_port()
    path = tmp_path / "rrdns.yaml"
    with peers(tmp_path) as [(_, good), (paused, other)]:
        groups = [(good, addresses(26)), (other, addresses(27))]
        write(path, port, http, groups)
        command = [sys.executable, "-c", BLOCKED, json.dumps([STALL_SECONDS, *groups])]
        with (
            serving(path, prefix=NEW_PROCESS) as server,
            background(command, tmp_path / "blocked.log") as blocked,
        ):
            blocked.wait_for_output("before up\n")
            wait_until(lambda: server.output.count("state=up") == 2 * HALF, 60, "all are up")
            # The stall must hit checks that are waiting for a reply and have not timed out yet.
            paused.send(signal.SIGUSR1)
            wait_until(
                lambda: min(paused.output.count(f"EHLO {name}") for name in CLIENTS) > 20,
                60,
                "checks that wait for the reply to EHLO",
            )
            server.send_all(signal.SIGSTOP)
            blocked.send(signal.SIGUSR1)
            time.sleep(STALL_SECONDS)
            # The answer waits for no check: the process that checks is still stopped.
            server.send(signal.SIGCONT)
            assert len(Dig("127.0.0.1", port).addresses("mx1.example.com")) == 8
            server.send_all(signal.SIGCONT)
            wait_until(lambda: metric(http, "rrdns_probes_void_total ")[0], 60, "a void check")
            blocked.wait_for_output("resumed\n")
            paused.send(signal.SIGUSR2)
            # After the stall, every address is soon checked again.
            wait_until(lambda: max(metric(http, "rrdns_probe_age_seconds{")) < 4, 60, "recovery")
            [void] = metric(http, "rrdns_probes_void_total ")
            assert void > 10
            assert sum(metric(http, "rrdns_probe_failures_total{")) == 0
            assert metric(http, "rrdns_node_healthy{") == [1.0] * 2 * HALF
            # On a busy machine a server loop may still be waiting for CPU time, so poll the health
            # endpoint.
            wait_until(lambda: is_well(http), 60, "the server is well")
            changes = [line for line in server.output.splitlines() if "target_state" in line]
            assert all(" state=up was=unknown " in line for line in changes)

            assert blocked.wait(60) == 0, blocked.output
            report = json.loads(blocked.output.splitlines()[-1])
            assert report.pop("void") > 10
            # The checks resumed by themselves, without being given up or moved to a new process.
            assert "probe_hung" not in server.output + blocked.output
            assert "event=checker_" not in server.output
            assert report == {"after": ["up"], "failures": 0}
