"""A host that lacks addresses only because of drains needs no alert.

tests/support/worlds/hosts.py explains the letters.
"""

import pytest
from support.worlds.hosts import count, situation

from rrdns.health.state import new_state, overridden, step
from rrdns.model.targets import (
    CheckKind,
    Family,
    Override,
    ProbeResult,
    ProbeSettings,
    Reason,
    Verdict,
)
from rrdns.selection.select import select

DRAIN = Override(Verdict.DOWN, 0.0)


@pytest.mark.parametrize(
    ("v4", "v6", "min_healthy", "drained", "families"),
    [
        pytest.param("u u", "u", 1, [], [], id="nothing is missing"),
        pytest.param("u u", "u", 1, [1], ["ipv6"], id="the only node with IPv6"),
        pytest.param("a u", "a", 1, [], ["ipv6"], id="its agent drains it"),
        pytest.param("c u", "c", 1, [], [], id="it fails"),
        pytest.param("u u", "u c", 1, [1], [], id="the other IPv6 address fails"),
        pytest.param("u u", "", 2, [1], ["ipv4"], id="fewer than min_healthy are left"),
        pytest.param("p u", "", 2, [], ["ipv4"], id="the node is on its way back"),
        pytest.param("a u", "", 2, [], [], id="nothing has checked an agent's drain"),
        pytest.param("u u r", "", 2, [1], [], id="a failing node fills in"),
        pytest.param("u u v", "", 2, [1], [], id="a failing node cannot fill in"),
        pytest.param("u u", "", 1, [1, 2], [], id="drained nodes are returned"),
    ],
)
def test_which_families_lack_addresses_by_plan(v4, v6, min_healthy, drained, families):
    host, assessments = situation(v4, v6, count(min_healthy))
    overrides = {(f"server{number}", None): DRAIN for number in drained}
    selections = select(host, assessments, overrides)
    assert [str(family) for family in Family if selections[family].drained] == families


@pytest.mark.parametrize(("seconds", "is_planned"), [(5, True), (590, True), (610, False)])
def test_a_node_that_stays_dead_after_its_drain_is_excused_for_ten_minutes(seconds, is_planned):
    settings, dead = ProbeSettings(rise=1, fall=1), ProbeResult(Reason.UNREACHABLE, "connect")
    state = step(new_state(settings, 0), CheckKind.FAST, ProbeResult(Reason.OK), 0, settings)
    state = overridden(state, Verdict.DOWN, 1, settings)
    state = step(state, CheckKind.FAST, dead, 2, settings)
    state = overridden(state, None, 7200, settings)
    state = step(state, CheckKind.FAST, dead, 7200 + seconds, settings)

    host, assessments = situation("u u", "u", count(1))
    (member,) = host.considered(Family.IPV6)
    selection = select(host, {**assessments, member.target.key: state.assessment})[Family.IPV6]
    assert (selection.degraded, selection.drained) == (True, is_planned)
