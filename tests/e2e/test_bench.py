"""Every scenario of the benchmark runs in its quick form; the figures are not checked."""

import re
import sys

import pytest
from support.machines.programs import require_namespaces, require_program

from bench.measure.ending import run
from bench.report.results import load
from bench.scenarios import SCENARIOS
from bench.servers.rrdns import NATIVE, PYTHON, executable, native_is_built

pytestmark = pytest.mark.slow

RRDNS = [NATIVE, PYTHON] if native_is_built() else [PYTHON]
# The rates are high enough that each server uses several ticks of CPU time.
QUICK = ("--quick", "--rounds", "1", "--seconds", "0.1", "--rate", "40000", "--flood", "5000")
# tests/bench/test_filters.py runs `filters`.
TESTED_ELSEWHERE = ("filters", "failover", "mix")


def _output(module: str, *words: str) -> str:
    require_program("cc")
    done = run([sys.executable, "-m", module, *words], 240)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_every_server_is_measured() -> None:
    for program in ("dnsperf", "nsd", "knotd", "gdnsd", "named", "pdns_server"):
        require_program(program)
    output = _output("bench", *QUICK, "--scenario", "mix")
    rows = re.findall(r"^\| ([\w-]+) \| ([\d,]+) \| \d+% \| ([\d,.]+) \|", output, re.MULTILINE)
    servers = ["echo", *RRDNS, "NSD", "Knot", "gdnsd", "BIND", "PowerDNS"]
    assert [name for name, _, _ in rows] == servers
    assert all(int(rate.replace(",", "")) > 10 for _, rate, _ in rows)
    assert all(float(cost.replace(",", "")) > 0 for _, _, cost in rows)
    assert "written: " not in output


@pytest.mark.parametrize("scenario", [name for name in SCENARIOS if name not in TESTED_ELSEWHERE])
def test_a_scenario_runs_and_is_in_the_results(tmp_path, scenario: str) -> None:
    for program in ("dnsperf", "nsd"):
        require_program(program)
    options = ("--results", str(tmp_path), "--only", RRDNS[0], "nsd", "--scenario", scenario)
    assert "written: " in _output("bench", *QUICK, *options)
    sections = load(tmp_path / "results.json").sections
    assert sections
    for section in sections:
        assert f"\n## {section.title}\n" in (tmp_path / "results.md").read_text()
        assert any(re.fullmatch(r"\| .*\d.* \|", line) for line in section.lines), section.title
    assert (tmp_path / "results.svg").exists() == (scenario in ("fixed", "tcp"))


def test_servers_are_watched_while_nodes_fail() -> None:
    for program in ("gdnsd", "nft", "unshare"):
        require_program(program)
    require_namespaces()
    output = _output(
        *("bench.failover", "--patience", "12", "--repeats", "1", "--settle", "0.5"),
        *("--kinds", "death", "refusal", "--baseline", executable()),
        *("--only", "rrdns", "baseline", "gdnsd, 2 s"),
    )
    removal = output.partition("return of a")[0]
    rows = dict(re.findall(r"^\| ([^|]+) \| (.*) \|$", removal, re.MULTILINE))
    time = r"\d+\.\d \(\d+\.\d\)"
    assert rows["removal of a"] == "rrdns | baseline | gdnsd, 2 s"
    assert re.fullmatch(rf"{time} \| {time} \| {time}", rows["dead node (refuses connections)"])
    assert re.fullmatch(rf"{time} \| {time} \| not within 12 s", rows["node that greets with 421"])
