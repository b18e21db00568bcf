"""The scenario `filters`: its counting rules, its tables, and a short run with real nodes."""

from dataclasses import replace

import pytest
from support.machines.programs import require_namespaces, require_program

from bench.filters.inside import exclusion
from bench.filters.mail import Outcome
from bench.filters.results import QUICK, Plan, Presence, Result, Run
from bench.filters.run import measure
from bench.filters.servers import SERVERS
from bench.filters.setups import SETUPS
from bench.filters.tables import section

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
    assert (tables.figures["excluded"], tables.figures["wrongly"]) == (2, 1)
    assert [(row.label, row.cells) for row in tables.headlines] == [
        ("Broken filter nodes removed from DNS, of 1", {"rrdns": "1 / 1", "gdnsd": "0"}),
        ("Working filter nodes wrongly removed, of 1", {"rrdns": "0 / 1", "gdnsd": "0"}),
    ]


def test_a_run_on_an_overloaded_machine_says_so():
    assert "overloaded, and stalled for 12 s" in section(Run({}, 12.0), Plan()).lines[0]
    assert "overloaded" not in "".join(section(Run({}, 3.0), Plan()).lines)


@pytest.mark.slow
def test_a_short_run_with_real_nodes(tmp_path):
    for program in ("postfix", "rspamd", "gdnsd", "pdns_server", "nft", "unshare"):
        require_program(program)
    require_namespaces()
    setups = (*QUICK.setups, "dnsbl-lists-all")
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
        "dnsbl-lists-all": ("rejected (554)", None),
    }
    # Whether rrdns sees this failure depends on which smtpd process gets its check.
    del results["dnsbl-lists-all"]
    removed_by = {
        name: [server for server, seen in result.servers.items() if seen.absent_since is not None]
        for name, result in results.items()
    }
    assert removed_by == {
        "postfix-dead": [server.name for server in SERVERS],
        "table-partial": [],
        "rspamd-dead": ["rrdns", "rrdns + samples", "rrdns + samples + agent"],
        "rspamd-dead-421": ["rrdns", "rrdns + samples", "rrdns + samples + agent"],
        "rspamd-dead-open": ["rrdns + samples", "rrdns + samples + agent"],
        "rspamd": [],
    }
