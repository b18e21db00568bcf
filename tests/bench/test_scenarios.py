"""The inputs that the benchmark's scenarios generate, and the figures that they compute."""

import ipaddress
from pathlib import Path

import pytest

from bench.loads.burst import Burst
from bench.loads.client import Stream, together
from bench.loads.dnsperf import Answered
from bench.loads.names import domain_names, questions
from bench.loads.smtp import Session, read_log
from bench.measure.options import Options
from bench.report.tables import Section
from bench.scenarios.domains import beside_the_best
from bench.scenarios.hosted_zones import beside
from bench.scenarios.loops import rate_ratios
from bench.scenarios.probes import hosts_and_nodes, intervals
from bench.servers import SERVERS
from bench.servers.world import Job, Server

# Generated domain names and queries.


def test_names_of_domains_differ_and_are_the_same_in_every_run() -> None:
    names = domain_names(2000)
    assert len(set(names)) == 2000
    assert names == domain_names(2000)
    assert len({len(name) for name in names}) > 10


def test_queries_are_for_random_names() -> None:
    names = domain_names(100)
    asked = questions(names, 500)
    assert len(asked) == 500
    assert {name for name, _ in asked} <= set(names)
    assert len({name for name, _ in asked}) > 90


# The figures that the scenarios compute.


def _answered(rate: float = 1.0) -> Answered:
    return Answered(100, 90, 10, 90, 90 / rate, load_cpu_seconds=0.5)


def test_several_clients_count_as_one() -> None:
    seen = together([_answered(), _answered(rate=0.5)])
    assert (seen.sent, seen.completed, seen.lost, seen.good) == (200, 180, 20, 180)
    assert (seen.seconds, seen.load_cpu_seconds) == (180.0, 1.0)


def test_the_clients_command_has_all_settings(tmp_path: Path) -> None:
    free = Stream(1.5).command(Path("client"), tmp_path / "m", 53)
    other = Stream(1.5, expected="NXDOMAIN", blocking=True)
    assert free == ["client", "53", str(tmp_path / "m"), "1.5", "10", "500", "0", "0"]
    assert other.command(Path("client"), tmp_path / "m", 53)[-2:] == ["3", "1"]


def test_rates_are_compared_in_pairs() -> None:
    two = [Burst(100, 100, seconds, 0.1) for seconds in (1.0, 2.0, 1.0)]
    one = [Burst(100, 100, seconds, 0.1) for seconds in (2.0, 3.0, 1.0)]
    assert rate_ratios(two, one) == pytest.approx([2.0, 1.5, 1.0])


def test_start_and_memory_are_compared_with_the_best_of_the_others() -> None:
    starts = {"rrdns": 1.0, "rrdns-python": 0.1, "nsd": 4.0, "bind": 8.0}
    sizes = {"rrdns": 100.0, "rrdns-python": 1.0, "nsd": 50.0, "bind": 400.0}
    assert beside_the_best(starts, sizes) == {"start": 0.25, "memory": 2.0}
    assert beside_the_best({"rrdns": 1.0}, {"rrdns": 9.0}) == {}
    assert beside_the_best({"nsd": 1.0}, {"nsd": 9.0}) == {}


def test_intervals_are_between_the_sessions_of_each_address() -> None:
    ends = [(0.0, 1), (2.0, 2), (3.0, 2), (5.0, 1), (9.5, 1)]
    assert intervals(Session(at, address, False) for at, address in ends) == [1.0, 4.5, 5.0]


def test_all_targets_are_different_and_some_host_has_each() -> None:
    hosts, lines = hosts_and_nodes(105)
    assert hosts.count("role: primary") == 5
    addresses = {line.split("primary: ")[1].split(",")[0] for line in lines.splitlines()}
    assert len(addresses) == 105
    assert all(ipaddress.IPv4Address(one).is_loopback for one in addresses)


def test_connections_are_read_up_to_the_last_whole_one() -> None:
    data = (1_500_000_000).to_bytes(8, "little") + (0x7F000001).to_bytes(4, "little") + b"\1"
    assert read_log(data + data[:5]) == [Session(1.5, 0x7F000001, True)]


def test_one_slow_start_does_not_decide_the_ratio() -> None:
    starts = {"rrdns": [9.0, 3.0, 3.0, 2.0, 3.0], "nsd": [3.0, 4.0, 4.0, 4.0, 4.0]}
    section = Section("hosted", "", []).with_samples(beside("start", starts))
    assert section.figures == {"start/nsd": 0.75}
    assert section.spreads == {"start/nsd": (0.75, 0.75)}


# The servers' configurations.


@pytest.mark.parametrize("server", SERVERS, ids=lambda server: str(server.name))
def test_every_server_is_given_the_port_and_all_domains(tmp_path: Path, server: Server) -> None:
    names = ["one.test", "two.test"]
    job = Job(tmp_path, 5399, names)
    command = server.write("program", job)
    assert command[0] == "program"
    written = [path for path in tmp_path.rglob("*") if path.is_file()]
    text = "".join(f"{path.name}\n{path.read_text()}" for path in written)
    assert "5399" in text
    assert all(name in text for name in names)


def test_the_baseline_is_configured_like_rrdns_but_runs_another_executable(tmp_path: Path) -> None:
    unused = dict.fromkeys(Options.__slots__)
    options = Options(**unused | {"only": {"rrdns", "nsd"}, "baseline": "/old/rrdns"})
    ours, baseline, nsd = options.chosen(SERVERS)
    assert (ours.name, baseline.name, nsd.name) == ("rrdns", "baseline", "nsd")
    assert baseline.find() == "/old/rrdns"
    assert baseline.write("rrdns", Job(tmp_path, 53)) == ours.write("rrdns", Job(tmp_path, 53))
