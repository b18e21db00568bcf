"""The scenario `filters`: its counting rules, its tables, and a short run with real nodes."""

import re
from dataclasses import replace

import pytest
from support.machines.programs import require_namespaces, require_program

from bench.filters.inside import exclusion
from bench.filters.mail import Outcome
from bench.filters.results import LONGEST_DEADLINE_SECONDS, QUICK, Plan, Presence, Result, Run
from bench.filters.run import measure
from bench.filters.servers import SERVERS
from bench.filters.setups import SETUPS
from bench.filters.tables import section
from bench.report.goals import GOALS, Verdict, outcomes
from tools.fences import ROOT

WORKS = Outcome(True, "delivered and filtered")
FAILS = Outcome(False, "deferred (451)")
STAYS = Presence(False, None)


@pytest.mark.parametrize(
    ("absent", "as_broken", "as_working"),
    [
        (range(0), False, False),
        (range(30, 101), True, True),
        (range(80, 101), True, True),
        (range(81, 101), False, True),
        (range(30, 100), False, True),
        ({*range(101)} - {90}, False, True),
        ({50}, False, True),
    ],
)
def test_a_broken_node_must_stay_out_and_a_working_node_must_stay_in(absent, as_broken, as_working):
    plan = Plan(watch_seconds=100, stable_seconds=20)
    presence = Presence.of([(second, second not in absent) for second in range(101)])
    assert presence.counts_as_removed(broken=True, plan=plan) is as_broken
    assert presence.counts_as_removed(broken=False, plan=plan) is as_working


@pytest.mark.parametrize(
    ("setup", "before", "after", "early", "reason"),
    [
        ("rspamd-dead", WORKS, FAILS, [], None),
        ("rspamd-dead", FAILS, FAILS, [], "the node did not work at the start: deferred (451)"),
        (
            "rspamd-dead",
            WORKS,
            WORKS,
            [],
            "the node was meant to be broken, but the test result was 'delivered and filtered'",
        ),
        ("rspamd-dead", WORKS, FAILS, ["rrdns"], "removed before it broke, by rrdns"),
        (
            "rspamd",
            WORKS,
            FAILS,
            [],
            "the node was meant to be working, but the test result was 'deferred (451)'",
        ),
        ("rspamd", WORKS, WORKS, ["rrdns"], None),
    ],
)
def test_only_a_node_in_its_intended_state_is_counted(setup, before, after, early, reason):
    assert exclusion(SETUPS[setup], before, after, early) == reason


def test_the_tables_count_by_server_and_list_the_excluded_setups():
    out = Presence(True, 3.2)
    results = {
        "rspamd-dead": Result(FAILS.text, {"rrdns": out, "rrdns + samples": out, "gdnsd": STAYS}),
        "soft-bounce": Result(WORKS.text, {"rrdns": STAYS, "rrdns + samples": out, "gdnsd": STAYS}),
        "disk-full": Result(WORKS.text, {"rrdns": out}, "the node should be broken"),
        "amavis": Result(excluded="amavisd is not installed"),
    }
    tables = section(Run(results), Plan())
    assert "| gdnsd | `tcp_connect` every 3 s | 0 of 1 | 0 of 1 |" in tables.lines
    assert "| rspamd is dead | deferred (451) | 3 s | 3 s | - |" in tables.lines
    assert any(line.endswith("filtered | - | **removed** | - |") for line in tables.lines)
    assert tables.lines[-2:] == [
        "- The queue's disk is full: the node should be broken.",
        "- After-queue amavis: amavisd is not installed.",
    ]
    assert tables.figures["excluded"] == 2
    assert [(row.label, row.cells) for row in tables.headlines] == [
        ("Broken filter nodes removed from DNS, of 1", {"rrdns": "1 / 1", "gdnsd": "0"}),
        ("Working filter nodes wrongly removed, of 1", {"rrdns": "0 / 1", "gdnsd": "0"}),
    ]


def test_the_watch_covers_the_longest_deadline_of_the_manual_and_the_report_says_so():
    page = (ROOT / "docs/health.md").read_text()
    tables = "".join(re.findall(r"\| DNS changes within \|\n((?:\|.*\n)+)", page))
    deadlines = re.findall(r"([\d.]+) (s|min)[^|\n]*\|$", tables, re.MULTILINE)
    longest = max(float(number) * (60 if unit == "min" else 1) for number, unit in deadlines)
    plan = Plan()
    assert longest == LONGEST_DEADLINE_SECONDS < plan.latest_removal_seconds
    text = " ".join(section(Run({}), plan).lines)
    assert f"watched for {plan.watch_seconds:g} s" in text
    assert f"manual is {longest:g} s" in text


def test_each_rrdns_has_a_floor_for_broken_and_for_working_nodes():
    names = [server.name for server in SERVERS if server.name.startswith("rrdns")]
    floors = {goal.figure for goal in GOALS if goal.is_floor}
    assert floors == {f"filters.{kind}/{name}" for kind in ("broken", "working") for name in names}


def test_the_default_check_may_not_remove_as_many_working_nodes_as_the_real_recipient():
    servers = dict.fromkeys(("rrdns", "rrdns + recipient"), Presence(True, 3.2))
    results = dict.fromkeys(("slower-greeting", "no-null-sender"), Result(WORKS.text, servers))
    judged = {one.goal.figure: one.verdict for one in outcomes([section(Run(results), Plan())])}
    assert judged["filters.working/rrdns"] is Verdict.MISSED
    assert judged["filters.working/rrdns + recipient"] is Verdict.FLOOR_HELD


def test_a_run_on_an_overloaded_machine_says_so():
    assert "overloaded, and stalled for 12 s" in section(Run({}, 12.0), Plan()).lines[0]
    assert "overloaded" not in "".join(section(Run({}, 3.0), Plan()).lines)


@pytest.mark.slow
def test_a_short_run_with_real_nodes(tmp_path):
    for program in ("postfix", "rspamd", "gdnsd", "pdns_server", "nft", "unshare"):
        require_program(program)
    require_namespaces()
    setups = (*QUICK.setups, "table-empty", "dnsbl-lists-all")
    results = measure(replace(QUICK, setups=setups, log_directory=str(tmp_path))).results
    # A reload would empty the caches that hide a failure from the checks.
    logs = {name: (tmp_path / f"postfix-{name}.log").read_text() for name in setups}
    assert [name for name, log in logs.items() if ": reload " in log] == []
    assert {name: (result.mail, result.excluded) for name, result in results.items()} == {
        "postfix-dead": ("connection refused", None),
        "table-partial": ("rejected (550)", None),
        "rspamd-dead": ("deferred (451)", None),
        "rspamd-dead-421": ("deferred (421)", None),
        "rspamd-dead-open": ("spam is delivered", None),
        "rspamd": ("delivered and filtered", None),
        "table-empty": ("rejected (550)", None),
        "dnsbl-lists-all": ("rejected (554)", None),
    }
    # Whether rrdns sees this failure depends on which smtpd process gets its check.
    del results["dnsbl-lists-all"]
    removed_by = {
        name: [server for server, seen in result.servers.items() if seen.absent_since is not None]
        for name, result in results.items()
    }
    with_samples = ["rrdns + samples", "rrdns + samples + agent"]
    assert removed_by == {
        "postfix-dead": [server.name for server in SERVERS],
        "table-partial": [],
        "table-empty": ["rrdns + recipient", *with_samples],
        "rspamd-dead": ["rrdns", "rrdns + recipient", *with_samples],
        "rspamd-dead-421": ["rrdns", "rrdns + recipient", *with_samples],
        "rspamd-dead-open": with_samples,
        "rspamd": [],
    }
