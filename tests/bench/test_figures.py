"""The benchmark's parsers and statistics: /proc, the load generators' output, the tables."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from support.machines.gvisor import skip_in_gvisor

from bench.loads.client import read_report
from bench.loads.dnsperf import QUERIES, Answered, Load, parse, write_queries
from bench.loads.messages import read_queries
from bench.measure.cpu import (
    Process,
    Usage,
    cpu_seconds,
    parse_stat,
    peak_bytes,
    proportional_bytes,
    resident_bytes,
    spent,
    total_seconds,
    tree,
    usage,
)
from bench.measure.rounds import in_turn
from bench.measure.running import Round
from bench.report.tables import compared, cpu_ratios, spread, table, with_spread

DNSPERF = """\
DNS Performance Testing Tool
Version 2.10.0

[Status] Testing complete (time limit)

Statistics:

  Queries sent:         348703
  Queries completed:    348701 (100.00%)
  Queries lost:         2 (0.00%)

  Response codes:       NOERROR 348700 (100.00%), REFUSED 1 (0.00%)
  Average packet size:  request 33, response 109
  Run time (s):         2.000104
  Queries per second:   174341.434245

  Average Latency (s):  0.000497 (min 0.000030, max 0.004012)
"""


def test_dnsperfs_output_is_read() -> None:
    answered = parse(DNSPERF)
    assert answered == Answered(
        sent=348703,
        completed=348701,
        lost=2,
        good=348700,
        seconds=2.000104,
        latency_seconds=0.000497,
    )
    assert answered.rate == pytest.approx(174341.43, rel=1e-6)


def test_output_without_statistics_is_refused() -> None:
    with pytest.raises(ValueError, match="Queries sent"):
        parse("Error: connect failed")


def test_no_good_answer_is_none() -> None:
    assert parse(DNSPERF.replace("NOERROR 348700 (100.00%), ", "")).good == 0


def test_the_answers_that_are_good_may_be_others_than_noerror() -> None:
    assert parse(DNSPERF, "REFUSED").good == 1
    assert parse(DNSPERF, "NXDOMAIN").good == 0


def test_the_command_has_a_rate_only_if_one_is_requested(tmp_path: Path) -> None:
    queries = write_queries(tmp_path)
    free = Load(3.0, 10, 100, None).command("dnsperf", 5300, queries)
    paced = Load(3.0, 10, 100, 20_000).command("dnsperf", 5300, queries)
    assert "-Q" not in free
    assert paced == [*free, "-Q", "20000"]
    assert set(read_queries(queries)) == set(QUERIES)
    assert "tcp" in Load(3.0, 4, 400, transport="tcp").command("dnsperf", 5300, queries)


def _stat(pid: int, parent: int, session: int, *times: int) -> str:
    return f"{pid} (a (b) c) S {parent} {pid} {session} 0 -1 4194304 1 2 3 4 " + " ".join(
        str(time) for time in times
    )


def test_a_stat_line_is_read_past_the_commands_parentheses() -> None:
    assert parse_stat(_stat(7, 1, 5, 150, 50, 20, 30), 100) == Process(7, 1, 5, 2.0, 0.5)


def test_the_tree_has_descendants_and_orphans_of_the_same_session() -> None:
    root = Process(10, 1, 10, 1.0, 0.25)
    child = Process(11, 10, 10, 2.0, 0.0)
    grandchild = Process(12, 11, 12, 4.0, 0.0)
    adopted = Process(13, 1, 10, 8.0, 0.0)
    stranger = Process(14, 1, 14, 16.0, 0.0)
    members = tree([stranger, grandchild, adopted, child, root], 10)
    assert members == [root, child, grandchild, adopted]
    assert total_seconds(members) == 15.25


def test_time_of_a_child_that_ended_is_not_lost() -> None:
    skip_in_gvisor("/proc/PID/smaps_rollup")
    burn = "import time\nend = time.process_time() + 0.3\nwhile time.process_time() < end: pass\n"
    parent = (
        f"import subprocess, sys\nsubprocess.run([sys.executable, '-c', {burn!r}])\n"
        "print('done', flush=True)\nsys.stdin.read()\n"
    )
    with subprocess.Popen(
        [sys.executable, "-c", parent],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        start_new_session=True,
    ) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"done\n"
        measured_seconds = cpu_seconds(process.pid)
        assert resident_bytes(process.pid) > 1_000_000
        assert 1_000_000 < proportional_bytes(process.pid) <= peak_bytes(process.pid)
        assert process.stdin is not None
        process.stdin.close()
        *_, spent = os.wait4(process.pid, 0)
    assert 0.25 < measured_seconds < spent.ru_utime + spent.ru_stime + 0.05


def test_a_process_that_is_gone_has_no_figures() -> None:
    process = subprocess.Popen([sys.executable, "-c", ""])
    process.wait()
    assert cpu_seconds(process.pid) == 0
    assert usage(process.pid) == Usage(0, 0, {})
    assert cpu_seconds(os.getpid()) > 0


def test_the_finer_count_of_cpu_time_is_taken_where_it_missed_no_thread() -> None:
    before = Usage(1, 1.0, {7: 1_000_000_000})
    after = Usage(1, 1.05, {7: 1_040_000_000, 8: 12_000_000})
    assert spent(before, after, 100) == pytest.approx(0.052)
    ended = Usage(1, 1.5, {7: 1_040_000_000})
    assert spent(before, ended, 100) == pytest.approx(0.5)
    assert spent(Usage(1, 1.0, {}), Usage(1, 1.25, {}), 100) == pytest.approx(0.25)


def test_our_own_clients_report_is_read() -> None:
    report = '{"sent": 10, "answered": 9, "good": 8, "seconds": 0.5, "cpu_seconds": 0.125}'
    assert read_report(report) == Answered(10, 9, 1, 8, 0.5, load_cpu_seconds=0.125)


# Paired rounds and their tables.


def _round(us: float, queries: int = 1000) -> Round:
    return Round(Answered(queries, queries, 0, queries, 0.5), us * queries / 1e6)


def test_every_other_round_goes_backwards() -> None:
    assert list(in_turn("abc", 3)) == [*"abc", *"cba", *"abc"]


def test_ratios_are_medians_of_pairs_of_rounds() -> None:
    ours = [_round(6.0), _round(12.0), _round(9.0)]
    theirs = [_round(6.0), _round(6.0), _round(6.0)]
    assert cpu_ratios(ours, theirs) == pytest.approx([1.0, 2.0, 1.5])
    assert table({"rrdns": ours, "nsd": theirs}, ["rrdns"]) == [
        "| server | queries/s | core usage | CPU per query, µs | rrdns: ratio to this row |",
        "|---|--:|--:|--:|--:|",
        "| rrdns | 2,000 | 2% | 9.00 | - |",
        "| NSD | 2,000 | 1% | 6.00 | 1.50 |",
    ]


def test_the_spread_is_the_middle_half_of_at_least_five_samples() -> None:
    assert spread([100.0, 2.0, 1.0, 4.0, 3.0]) == (2.0, 4.0)
    assert spread([1.0, 2.0, 3.0, 4.0]) is None
    assert with_spread([100.0, 2.0, 1.0, 4.0, 3.0], 1) == "3.0 (2.0 to 4.0)"
    assert with_spread([1.0, 2.0]) == "1.50"


def test_a_missing_subject_has_no_column_and_no_figures() -> None:
    section = compared("mix", "Five", {"knot": [_round(5.0)]}, ["rrdns"])
    assert section.lines[2:] == ["| Knot | 2,000 | 1% | 5.00 |"]
    assert not section.figures
    assert section.bars == {"knot": pytest.approx(5.0)}


def test_a_sections_figures_are_the_subjects_ratios() -> None:
    rounds = {"echo": [_round(2.0)], "rrdns": [_round(3.0)], "rrdns-python": [_round(6.0)]}
    assert compared("mix", "Five", rounds, ["rrdns", "rrdns-python"]).figures == {
        "rrdns/echo": pytest.approx(1.5),
        "rrdns/rrdns-python": pytest.approx(0.5),
        "rrdns-python/echo": pytest.approx(3.0),
        "rrdns-python/rrdns": pytest.approx(2.0),
    }
