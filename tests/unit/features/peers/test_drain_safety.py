"""A drain without --force brings no failing node back into DNS.

tests/support/worlds/hosts.py explains the letters.
"""

from dataclasses import replace

import pytest
from support.worlds.hosts import count, situation
from support.worlds.views import host, make_view, member

from rrdns.features.peers.drain_rules import weakened_hosts
from rrdns.model.targets import Override, Verdict
from rrdns.selection.snapshot import make_snapshot

OVERRIDES = {("server1", None): Override(Verdict.DOWN, 0.0)}


@pytest.mark.parametrize(
    ("v4", "v6", "min_healthy", "is_refused"),
    [
        pytest.param("u u r", "", 1, False, id="one node is enough"),
        pytest.param("u u u", "u", 2, False, id="two are left"),
        pytest.param("u u", "", 2, False, id="no failing node could fill in"),
        pytest.param("u u r", "", 2, True, id="a bouncing node would fill in"),
        pytest.param("u u c", "", 2, True, id="a dead node would fill in"),
        pytest.param("u u v", "", 2, True, id="the host would fail open"),
        pytest.param("r u u", "", 2, False, id="the failing node itself"),
        pytest.param("r u t", "", 3, False, id="a filler that nothing replaces"),
        pytest.param("t u r", "", 2, True, id="a worse filler would replace it"),
        pytest.param("r u r", "", 2, False, id="an equal filler would replace it"),
    ],
)
def test_a_drain_of_the_first_node(v4, v6, min_healthy, is_refused):
    mx1, assessments = situation(v4, v6, count(min_healthy))
    snapshot = make_snapshot(make_view(mx1).config, assessments)
    assert weakened_hosts(snapshot, OVERRIDES) == (["mx1.example.com"] if is_refused else [])


def test_a_healthy_fallback_makes_the_drain_safe():
    mx1, assessments = situation("u u r", "", count(2))
    spare = host("mx2.example.com.", member("backup", "primary", "192.0.2.99"))
    config = make_view(replace(mx1, fallback=spare.name), spare).config
    assert weakened_hosts(make_snapshot(config, assessments), OVERRIDES) == []
