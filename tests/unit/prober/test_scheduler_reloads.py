"""Tests that a verdict from before a reload or a restart lasts until the checks can renew it."""

import asyncio
from dataclasses import replace

import pytest
from support.stages.scheduler import VIRTUAL_TIME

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
