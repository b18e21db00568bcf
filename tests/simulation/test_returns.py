"""A repaired node returns in time after every kind of fault, and fail2ban bans nobody."""

import pytest
from support.smtp.fail2ban import Fail2ban
from support.stages.scheduler import VIRTUAL_TIME

from simulation.conditions import CONDITIONS
from simulation.scheduled import SPACINGS, assert_timely
from simulation.setups import SETUPS

# The ways in which a fault ends.
ENDINGS = (
    "{0}:1 end-{0}:1",
    "{0}:all end-{0}:all",
    "{0}:1 drain:1 end-{0}:1 undrain:1",
    "{0}:1 end-{0}:1 reset:1",
    "{0}:1 off:1 end-{0}:1 end-off:1",
)


@pytest.fixture
def anyio_backend():
    return VIRTUAL_TIME


def healthy(moment):
    return {node.number for node in moment.world.nodes if moment.is_healthy("ns1", node)}


async def test_a_late_return_is_reported(monkeypatch):
    monkeypatch.setattr("rrdns.health.state._after_transaction", lambda state, *_: state)
    with pytest.raises(AssertionError, match="property 10: not back within"):
        await assert_timely("two-nodes off:1 end-off:1", 5)


@pytest.mark.parametrize(
    "sequence",
    [
        "two-addresses defers-450:1 end-defers-450:1 bounces-rcpt:1",
        "two-addresses bounces-rcpt:1 drain:1 end-bounces-rcpt:1 undrain:1",
        "two-addresses bounces-rcpt:1 end-bounces-rcpt:1 reset:1 bounces-rcpt:1",
        "two-addresses bounces-rcpt:1 off:1 end-bounces-rcpt:1 end-off:1",
        "default bounces-rcpt:1 off:1 end-bounces-rcpt:1 end-off:1",
    ],
)
async def test_the_limit_on_refusals_delays_neither_a_return_nor_the_next_removal(sequence):
    last = (await assert_timely(sequence, 36))[-1]
    assert healthy(last.moments[-1]) == {node.number for node in last.world.nodes if node.works}


async def test_a_restart_during_a_drain_is_no_flap():
    await assert_timely("default drain:1 off:1 undrain:1 end-off:1 off:1 end-off:1", 6)


async def test_a_transaction_that_hangs_since_before_an_outage_is_abandoned():
    # The server's restart starts a transaction, which would time out 15 s later.
    phases = await assert_timely("two-nodes stalls:1 restart@ns1 off:1 repair", 4)
    assert healthy(phases[-1].moments[0]) == {2}
    assert healthy(phases[-1].moments[-1]) == {1, 2}


@pytest.mark.parametrize(
    "sequence",
    [
        "all-slow off:all +end-off:all",
        "all-slow off:all end-off:1",
        pytest.param("one-quick off:all +end-off:all", marks=pytest.mark.slow),
        pytest.param("all-slow defers:all end-defers:all", marks=pytest.mark.slow),
        pytest.param("all-slow hung:all end-hung:all", marks=pytest.mark.slow),
        pytest.param("all-slow drain:all undrain:all", marks=pytest.mark.slow),
        pytest.param("all-slow off:all rebuild@ns1 end-off:all", marks=pytest.mark.slow),
    ],
)
async def test_a_slow_fleet_returns_after_a_shared_fault(sequence):
    # The first event only gives the server the time to learn that the nodes are slow.
    last = (await assert_timely(sequence.replace(" ", " restart@ns1 ", 1), 60))[-1]
    assert healthy(last.moments[-1]) == {node.number for node in last.world.nodes if node.works}


def test_the_model_of_fail2ban_has_no_sliding_window():
    for later, is_banned in (623, True), (680, False):
        jail = Fail2ban()
        assert any(map(jail.bans_after, (17, 17, 19, 19, later, later))) is is_banned


@pytest.mark.slow
@pytest.mark.parametrize("spacing", SPACINGS)
@pytest.mark.parametrize("setup", ["default", "two-addresses"])
async def test_the_pause_prevents_a_ban_and_ends_in_time(setup, spacing):
    await assert_timely(f"{setup} bounces-rcpt:1 listed:all repair", 720, spacing)
    await assert_timely(f"{setup} listed:all restart@ns1 end-listed:1 repair", 720, spacing)


@pytest.mark.slow
@pytest.mark.parametrize("ending", ENDINGS)
@pytest.mark.parametrize("setup", ["two-addresses", "two-addresses-samples"])
async def test_every_fault_and_every_way_to_end_it(setup, ending):
    for name, condition in CONDITIONS.items():
        if condition.needs in ("", *SETUPS[setup].has.split()):
            await assert_timely(f"{setup} {ending.format(name)}", 36)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [name for name, each in CONDITIONS.items() if each.needs == "agent"]
)
async def test_every_fault_that_the_agent_reports(name):
    for ending in ENDINGS:
        await assert_timely(f"two-addresses-agent {ending.format(name)}", 10)
