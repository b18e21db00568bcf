"""Benchmark rrdns against other authoritative DNS servers, all in one run."""

import argparse
import os
import shutil
import sys
import tempfile
import time
from dataclasses import replace
from functools import partial
from pathlib import Path

from bench.measure.building import PROGRAMS, build, compiler
from bench.measure.cores import leave_the_servers_core, load_cpu, server_cpu
from bench.measure.ending import end_in_order
from bench.measure.isolation import ScenarioError, isolated
from bench.measure.machine import is_busy, revision
from bench.measure.options import Options, add_baseline
from bench.report.results import Report, load, save, unexplained, write_results
from bench.scenarios import SCENARIOS
from bench.servers import SERVERS
from bench.servers.rrdns import native_is_built

HERE = Path(__file__).parent
SAVED = HERE.parent / "build" / "bench" / "results.json"


def main(arguments: list[str] | None = None) -> int:
    """Measure and write the report; return 1 if a tool is missing or a scenario has no result."""
    parser = _parser()
    given = parser.parse_args(arguments)
    results, saved = given.results, SAVED
    if results is not None:
        saved = results / SAVED.name
    elif given.render or given.resume or not (given.scenario or given.quick or given.baseline):
        results = HERE
    if (given.render or given.resume) and not saved.exists():
        parser.error(f"there are no saved results in {saved}")
    if given.render:
        report = load(saved)
    else:
        dnsperf, cc = shutil.which("dnsperf"), compiler()
        if dnsperf is None or cc is None:
            missing = "dnsperf" if dnsperf is None else "a C compiler (gcc, libc6-dev)"
            print(f"bench needs {missing}: apt-get install dnsperf gcc libc6-dev", file=sys.stderr)
            return 1
        report = _measure(given, dnsperf, cc, None if results is None else saved)
    if results is not None:
        for path in write_results(report, results):
            print(f"written: {path}")
        for figure in [] if report.quick else unexplained(report):
            print(f"missed goal without an entry in bench/report/explanations.py: {figure}")
    for name, reason in report.unfinished.items():
        print(f"{name} has no result: {reason}", file=sys.stderr)
    return 1 if report.unfinished else 0


def _measure(given: argparse.Namespace, dnsperf: str, cc: str, saved: Path | None) -> Report:
    end_in_order()
    # Let Python cache bytecode as it does for users, so that startup times exclude compilation.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    with tempfile.TemporaryDirectory(prefix="rrdns-bench-") as directory:
        options = Options(
            dnsperf=dnsperf,
            **{name: build(name, Path(directory), cc) for name in PROGRAMS},
            rounds=given.rounds,
            seconds=given.seconds,
            clients=given.clients,
            outstanding=given.outstanding,
            rate=given.rate,
            flood=given.flood,
            executor=given.executor,
            quick=given.quick,
            only=frozenset(given.only or ()),
            baseline=given.baseline,
        )
        if given.resume and saved is not None:
            report = _resumed(saved, given.scenario or [])
            options = replace(
                options, rounds=report.rounds, seconds=report.seconds, quick=report.quick
            )
        else:
            report = _begun(options, given.scenario or list(SCENARIOS))
        _run(report, options, given.timeout, saved)
    return report


def _begun(options: Options, scenarios: list[str]) -> Report:
    left_out = [server.name for server in options.chosen(SERVERS) if server.find() is None]
    for name in left_out:
        print(f"{name} is not installed and is skipped")
    report = Report.begun(options, SERVERS, os.getloadavg()[0], left_out)
    report.unfinished.update(dict.fromkeys(scenarios, "the run was interrupted"))
    return report


def _resumed(saved: Path, again: list[str]) -> Report:
    report = load(saved)
    report.unfinished.update(dict.fromkeys(again, "the run was interrupted"))
    if report.unfinished:
        names = ", ".join(f"`{name}`" for name in report.unfinished)
        report.remarks.append(f"The run was resumed at commit {revision()} for {names}.")
    return report


def _run(report: Report, options: Options, timeout_seconds: float, saved: Path | None) -> None:
    """Run the report's unfinished scenarios, and save the report after each one."""
    load_average = os.getloadavg()[0]
    print(f"{report.machine}; load average {load_average:.1f}.")
    if is_busy(load_average):
        print("Warning: the machine is busy, which distorts the results. Wait until it is idle.")
    print(
        f"{options.rounds} rounds of {options.seconds:g} s; servers on core {server_cpu()},"
        f" load generator on core {load_cpu()}.",
        flush=True,
    )
    leave_the_servers_core()
    for name in list(report.unfinished):
        began = time.monotonic()
        try:
            sections = isolated(partial(SCENARIOS[name], options), timeout_seconds)
        except ScenarioError as error:
            report.unfinished[name] = str(error)
            print(f"\n{name} failed: {error}", file=sys.stderr)
        else:
            del report.unfinished[name]
            for section in sections:
                report.record(section)
                print(f"\n{section.title}:\n\n" + "\n".join(section.lines))
        if saved is not None:
            save(report, saved)
        print(f"\n{name} took {time.monotonic() - began:.0f} s", flush=True)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m bench", description=__doc__)
    add = parser.add_argument
    add("--rounds", type=int, default=9, help="rounds of load per server")
    add("--seconds", type=float, default=0.5, help="duration of each round")
    add("--clients", type=int, default=10, help="number of client sockets")
    add("--outstanding", type=int, default=100, help="maximum of dnsperf's queries in flight")
    add("--rate", type=int, default=20_000, help="queries/s of the loads that have a fixed rate")
    add("--flood", type=int, default=50_000, help="queries/s of the flood in `misses`")
    add(
        "--executor",
        choices=("native", "python"),
        default="native" if native_is_built() else "python",
        help="the executor for scenarios that measure only one",
    )
    add("--quick", action="store_true", help="use small sizes, as a smoke test")
    add(
        "--only",
        nargs="*",
        choices=[server.name for server in SERVERS],
        help="measure only these servers",
    )
    add(
        "--scenario",
        nargs="*",
        choices=list(SCENARIOS),
        help="the scenarios to run; default: all. With --resume: those to run again",
    )
    add_baseline(parser)
    # The default allows for `fleet` with a baseline, even if no failover ends.
    add("--timeout", type=float, default=1500.0, help="seconds after which a scenario is aborted")
    add(
        "--results",
        type=Path,
        help="the directory for results.md, results.svg and results.json; by default, a full run "
        "writes the first two to bench/ and the third to build/bench/",
    )
    saved = parser.add_mutually_exclusive_group().add_argument
    saved("--render", action="store_true", help="write the report again from results.json")
    saved("--resume", action="store_true", help="run only the scenarios that results.json lacks")
    return parser


if __name__ == "__main__":
    sys.exit(main())
