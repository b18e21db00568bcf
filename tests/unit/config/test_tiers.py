"""Tests the warning about a `min_healthy` that the first tier cannot reach."""

from dataclasses import replace
from itertools import combinations_with_replacement, product

import pytest
from support.worlds.hosts import count, make_host, percent
from support.worlds.reports import make_report

from rrdns.config.files.loader import load
from rrdns.config.tiers import check_tiers
from rrdns.model.errors import Severity
from rrdns.model.hosts import Policy
from rrdns.model.targets import Family
from rrdns.selection.select import select

TEXT = """\
nodes:
  a: [192.0.2.1, "2001:db8::1"]
  b: 192.0.2.2
  c: {primary: [192.0.2.3, 192.0.2.4, 192.0.2.5, "2001:db8::3"], tier: 2}
delegated:
  nameservers: [ns1.example.com, ns2.example.com]
  hosts: {mx1.example.com: {KEYS}, mx2.example.com: {KEYS}, mx3.example.com: {}}
"""


@pytest.mark.parametrize(
    ("keys", "shortages"),
    [
        ("", []),
        ("min_healthy: 40%", []),
        ("min_healthy: 41%", [(3, "IPv4", 2)]),
        ("min_healthy: 2", [(2, "IPv6", 1)]),
        ("min_healthy: 9", [(5, "IPv4", 2), (2, "IPv6", 1)]),
        ("min_healthy: 9, tiers: 1", []),
    ],
)
def test_hosts_with_the_same_shortage_share_a_warning(tmp_path, keys, shortages):
    path = tmp_path / "rrdns.yaml"
    path.write_text(TEXT.replace("KEYS", keys))
    assert [each.message for each in load(path).advice if each.severity is Severity.WARNING] == [
        f"mx1.example.com, mx2.example.com: `min_healthy` needs {need} {family} addresses, but tier"
        f" 1 has only {present} in use, so later tiers get mail while all nodes are healthy; add"
        " addresses to tier 1, or lower `min_healthy` if fewer can carry the mail"
        for need, family, present in shortages
    ]


@pytest.mark.parametrize("policy", [Policy.ROUND_ROBIN, Policy.PROPORTIONAL])
@pytest.mark.parametrize("need", [count(0), count(2), count(3), percent(50), percent(100)], ids=str)
def test_it_warns_exactly_if_min_healthy_changes_the_answer_of_healthy_nodes(policy, need):
    host, healths = make_host("u u u u")
    for settings in combinations_with_replacement(product((1, 2, 3), (0, 1)), 4):
        members = tuple(
            replace(member, tier=tier, weight=weight)
            for member, (tier, weight) in zip(host.members, settings, strict=True)
        )
        default = replace(host, members=members, policy=policy)
        raised = replace(default, min_healthy=need)
        before, after = (select(each, healths)[Family.IPV4].selected for each in (default, raised))
        report = make_report()
        check_tiers(report, [raised])
        assert bool(report.problems) == (before != after), settings
