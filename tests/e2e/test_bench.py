"""The benchmark runs and reports a row for every server; the figures are not checked.

To save time, several benchmark processes run concurrently, which makes their figures meaningless.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
from support.machines.programs import missing, require_program

from bench.failover.run import lacking
from bench.servers.rrdns import NATIVE, PYTHON, native_is_built

RRDNS = [NATIVE, PYTHON] if native_is_built() else [PYTHON]
FEW = [RRDNS[0], "nsd"]
# For each group of scenarios, the beginnings of the section titles that it must produce.
PARTS = {
    "fixed nxdomain domains million": (
        "UDP at a low, fixed rate",
        "Random-subdomain flood",
        "500 domains",
        "5,000 domains, ",
    ),
    "misses tcp latency profile": (
        "Flood of unusual and malformed queries",
        "TCP with 100 pipelined queries",
        "TCP with 10 pipelined queries",
        "TCP with one connection per query",
        "UDP latency",
        "CPU profile",
    ),
    "loops publish probes whole": (
        "Two UDP loops on two cores",
        "Health state change to changed answer",
        "Health checks of 200 addresses every 1 s",
        "300 hosted zones",
        "Changes to hosted zones",
    ),
}
OPENING = {"Summary", "Conditions", "Goals missed", "Goals on a par", "Goals met"}
TIMEOUT_SECONDS = 110
# The rates are high enough that each server uses several ticks of CPU time.
QUICK = ("--quick", "--rounds", "1", "--seconds", "0.1", "--rate", "40000", "--flood", "5000")


@dataclass(frozen=True)
class Runs:
    """The running benchmark processes by name, and the directory for their results."""

    processes: "dict[str, subprocess.Popen[str]]"
    results: Path

    def output(self, name: str) -> str:
        """Return a run's output; if the run failed, raise AssertionError with its stderr."""
        output, errors = self.processes[name].communicate(timeout=TIMEOUT_SECONDS)
        assert self.processes[name].returncode == 0, errors
        return output


@pytest.fixture(scope="module")
def runs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Runs]:
    for program in ("cc", "dnsperf", "nsd", "knotd", "gdnsd", "named", "pdns_server"):
        require_program(program)
    reason = lacking()
    if reason is not None:
        missing(f"the comparison of failovers takes {reason}")
    results = tmp_path_factory.mktemp("results")
    with ExitStack() as stack:
        started = {"mix": _started(stack, "bench", *QUICK, "--scenario", "mix")}
        for scenarios in PARTS:
            started[scenarios] = _started(
                *(stack, "bench", *QUICK, "--results", str(results / scenarios)),
                *("--only", *FEW, "--scenario", *scenarios.split()),
            )
        started["failover"] = _started(
            *(stack, "bench.failover", "--patience", "12", "--seconds", "0", "--repeats", "1"),
            *("--settle", "0.5", "--kinds", "death", "refusal", "--only", "rrdns", "gdnsd"),
        )
        yield Runs(started, results)


def _started(stack: ExitStack, module: str, *words: str) -> "subprocess.Popen[str]":
    process = stack.enter_context(
        subprocess.Popen(
            [sys.executable, "-m", module, *words],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
    )
    # SIGTERM lets the benchmark stop its servers before it exits.
    stack.callback(process.terminate)
    return process


def test_every_server_is_measured(runs: Runs) -> None:
    output = runs.output("mix")
    rows = re.findall(r"^\| ([\w-]+) \| ([\d,]+) \| \d+% \| ([\d,.]+) \|", output, re.MULTILINE)
    servers = ["echo", *RRDNS, "NSD", "Knot", "gdnsd", "BIND", "PowerDNS"]
    assert [name for name, _, _ in rows] == servers
    assert all(int(rate.replace(",", "")) > 10 for _, rate, _ in rows)
    assert all(float(cost.replace(",", "")) > 0 for _, _, cost in rows)
    assert "written: " not in output


@pytest.mark.parametrize("scenarios", PARTS)
def test_every_part_runs_and_is_in_the_results(runs: Runs, scenarios: str) -> None:
    assert "written: " in runs.output(scenarios)
    results = (runs.results / scenarios / "results.md").read_text()
    sections = dict(re.findall(r"^## (.*)\n\n((?:.*\n(?!## ))*)", results, re.MULTILINE))
    for title in PARTS[scenarios]:
        found = [body for heading, body in sections.items() if heading.startswith(title)]
        assert len(found) == 1, title
        assert re.search(r"^\| .*\d.* \|$", found[0], re.MULTILINE) or "perf" in found[0], title
    assert len(sections.keys() - OPENING) == len(PARTS[scenarios])
    chart = runs.results / scenarios / "results.svg"
    assert chart.exists() == ("fixed" in scenarios or "tcp" in scenarios)


def test_servers_are_watched_while_nodes_fail_and_return(runs: Runs) -> None:
    rows = dict(re.findall(r"^\| ([^|]+) \| (.*) \|$", runs.output("failover"), re.MULTILINE))
    seen = r"\d+\.\d \(\d+\.\d; 1\)"
    never = "not within 12 s"
    assert re.fullmatch(f"{seen} \\| {never}", rows["dead node (refuses connections): removed"])
    assert re.fullmatch(f"{seen} \\| {never}", rows["node that greets with 421: removed"])
