"""Tests what the index of all targets knows about a single node."""

import pytest
from support.worlds.assessments import fast_state

from rrdns.health.fleet import Fleet
from rrdns.model.targets import ProbeSettings, Target, Verdict


@pytest.mark.parametrize("verdict", list(Verdict))
def test_a_node_is_up_if_one_of_its_own_addresses_is(verdict):
    fleet = Fleet()
    ipv6, ipv4, other = (Target(a, ProbeSettings()) for a in ("::1", "192.0.2.1", "192.0.2.2"))
    fleet.note("one", ipv6, fast_state(Verdict.UNKNOWN))
    fleet.note("one", ipv4, fast_state(verdict))
    fleet.note("other", other, fast_state(Verdict.UP))
    assert fleet.is_node_up(ipv6) is (verdict is Verdict.UP)
