"""The simulated nodes and the report of the scenario `fleet`."""

import math
import smtplib
from types import SimpleNamespace

from support.machines.programs import require_program
from support.waiting import wait_until

from bench.loads.smtp import serving
from bench.measure.building import build
from bench.measure.running import free_port
from bench.report.goals import outcomes
from bench.scenarios import fleet
from bench.scenarios.fleet import Run, section
from rrdns.smtp.samples import NONCE_BYTES, build_message


def replies(address, port):
    codes = []
    with smtplib.SMTP(address, port, "ns1.test", timeout=60) as client:
        for name in ("gtube", "eicar", "control"):
            message = build_message(name, "a@a.test", "b@b.test", "today", bytes(NONCE_BYTES))
            codes.append(client.data(message)[0])
    return codes


def test_the_nodes_filter_until_all_but_one_reject_every_message(tmp_path):
    require_program("cc")
    program, port = build("smtp", tmp_path, "cc"), free_port()
    with serving(program, port) as others, serving(program, port, "127.16.0.2"):
        assert replies("127.16.0.1", port) == [554, 554, 250]
        others.reject_messages()
        wait_until(lambda: replies("127.16.0.1", port) == [554] * 3, 60, "all are rejected")
        assert replies("127.16.0.2", port) == [554, 554, 250]


def verdicts(report):
    return [each.verdict.value for each in outcomes([report])]


def test_the_goals_judge_the_current_build():
    runs = {"rrdns": [Run(0.1, 0.15, 0.3, 33.0)], "baseline": [Run(0.1, 1, 0.1, 70.0)]}
    report = section(300, runs)
    assert "| rrdns | 10.0% | 15.0%, 1.50 | 30.0%, 3.00 | 33.0 |" in report.lines
    assert verdicts(report) == ["met", "missed", "met"]


def test_the_median_of_five_rounds_decides(monkeypatch):
    runs = (Run(0.1, during, 0.1, 13.0) for during in (0.9, 0.16, 0.18, 0.17, 0.21))
    monkeypatch.setattr(fleet, "_run", lambda *_: next(runs))
    options = SimpleNamespace(
        quick=False, executor="python", chosen=list, size=lambda whole, _quick: whole
    )
    (report,) = fleet.all_but_one_fail(options)
    assert "| 18.0%, 1.80 (1.70 to 2.10) |" in report.lines[-1]
    assert verdicts(report) == ["met", "met", "met"]


def test_the_median_does_not_hide_an_unfinished_failover():
    runs = [Run(0.1, 0.1, 0.1, seconds) for seconds in (13, 13, math.inf, 13, 13)]
    report = section(300, {"rrdns": runs})
    assert report.lines[-1].endswith("| - | over 75 in 1 of 5 rounds |")
    assert verdicts(report) == ["met", "missed", "missed"]
