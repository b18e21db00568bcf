"""Tests that a verdict from before a reload or a restart lasts until the checks can renew it."""

import asyncio
from dataclasses import replace

import pytest
from support.stages.scheduler import VIRTUAL_TIME, Stage, now

from rrdns.health.state import new_state, step
from rrdns.model.targets import CheckKind, ProbeResult, ProbeSettings, Reason, Target, Verdict
from rrdns.prober.scheduler import Scheduler

TARGET = Target("192.0.2.1", ProbeSettings())
SELDOM = replace(TARGET, settings=ProbeSettings(interval_seconds=120.0))
HANGS = ProbeResult(Reason.TIMEOUT, "banner")


@pytest.fixture
def anyio_backend():
    return VIRTUAL_TIME


async def hang(target, *, on_verdict, **_):
    await asyncio.sleep(target.settings.banner_timeout_seconds)
    on_verdict(HANGS)
    return HANGS


@pytest.mark.parametrize("targets", [(SELDOM, TARGET), (TARGET,)], ids=["reload", "restart"])
async def test_a_hanging_node_stays_down_although_its_verdict_is_old(targets):
    clock, verdicts = asyncio.get_running_loop().time, []
    state = new_state(TARGET.settings, clock() - 100)
    for _ in range(2):
        state = step(state, CheckKind.FAST, HANGS, clock() - 100, TARGET.settings)
    scheduler = Scheduler(
        concurrency=1, on_change=lambda _, new: verdicts.append(new.verdict), prober=hang,
        clock=clock,
    )  # fmt: skip
    for target in targets:
        scheduler.set_targets([target], {target.key: state})
    await asyncio.sleep(60)
    await scheduler.close()
    assert {*verdicts, scheduler.states[TARGET.key].verdict} == {Verdict.DOWN}


IPV6 = Target("2001:db8::1", ProbeSettings())
OTHER = Target("192.0.2.2", ProbeSettings())


@pytest.mark.parametrize("origin", ["a reload", "saved state", "a drain"])
async def test_an_address_that_cannot_be_checked_is_pending_until_its_node_is_up(origin):
    pending = new_state(IPV6.settings, now(), is_pending=True)
    if origin == "saved state":
        local = ProbeResult(Reason.LOCAL, "connect")
        pending = step(pending, CheckKind.FAST, local, now(), IPV6.settings)
    elif origin == "a drain":
        # The route was lost after the address had passed its checks.
        pending = replace(pending, must_pass=frozenset({CheckKind.FAST}), is_new=False)
    async with Stage(OTHER) as stage:
        stage.peers.modes = {IPV6.address: "local", TARGET.address: "refused"}
        nodes = {TARGET.key: "new/primary", IPV6.key: "new/primary", OTHER.key: "old/primary"}
        stage.scheduler.set_targets([OTHER, TARGET, IPV6], {IPV6.key: pending}, nodes)
        await asyncio.sleep(60)
        assert (stage.health(OTHER.address), stage.health(IPV6.address)) == ("up", "pending")
        del stage.peers.modes[TARGET.address]
        await stage.until("unknown", address=IPV6.address)
        state = stage.scheduler.states[IPV6.key]
        assert (state.assessment.is_unchecked, state.is_new, state.owed) == (True, False, set())


async def test_an_address_that_can_be_checked_stays_pending_beside_one_that_is_up():
    slow = replace(IPV6, settings=ProbeSettings(fall=100))
    async with Stage(TARGET) as stage:
        stage.peers.modes = {slow.address: "refused"}
        pending = {slow.key: new_state(slow.settings, now(), is_pending=True)}
        nodes = dict.fromkeys((TARGET.key, slow.key), "new/primary")
        stage.scheduler.set_targets([TARGET, slow], pending, nodes)
        await asyncio.sleep(10)
        assert (stage.health(), stage.health(slow.address)) == ("up", "pending")


async def test_the_state_follows_a_node_that_is_renamed():
    scheduler = Scheduler(concurrency=1, on_change=lambda *_: None, prober=hang, clock=now)
    for name in ("old", "new"):
        scheduler.set_targets([TARGET], used_by={TARGET.key: f"{name}/primary"})
    await scheduler.close()
    assert scheduler.states[TARGET.key].place == "new/primary"
