"""Tests the scheduler while its event loop, or a probe, is stuck."""

import asyncio
import logging
from dataclasses import replace

import pytest
from support.stages.scheduler import (
    ADDRESS,
    SETTINGS,
    VIRTUAL_TIME,
    Stage,
    health_labels,
    now,
    stall,
    target,
)

from rrdns.health.check_state import valid_seconds
from rrdns.model.targets import ProbeResult, Reason, Target, TransactionSettings, Verdict


@pytest.fixture
def anyio_backend() -> object:
    """Run these tests in virtual time."""
    return VIRTUAL_TIME


ONCE = replace(SETTINGS, fall=1)
TIMEOUT = ProbeResult(Reason.TIMEOUT, "banner")


def answer_after(stage: Stage, seconds: float, result: ProbeResult) -> None:
    """Make every further probe return `result` after `seconds` on the event loop's clock."""

    async def end(_: Target) -> ProbeResult:
        await asyncio.sleep(seconds)
        return result

    stage.peers.answer = end


async def under_way(stage: Stage) -> None:
    """Wait until the next probe starts."""
    started = len(stage.peers.starts)
    while len(stage.peers.starts) == started:
        await asyncio.sleep(0.01)


@pytest.mark.parametrize(
    ("result", "void"),
    [
        (TIMEOUT, True),
        # These failures may mean that the node gave up waiting for the stalled probe, so they are
        # discarded.
        (ProbeResult(Reason.UNREACHABLE, "ehlo"), True),
        (ProbeResult(Reason.PROTOCOL, "ehlo", None, "closed"), True),
        (ProbeResult(Reason.BUSY, "ehlo", 421, "too slow"), True),
        (ProbeResult(Reason.TLS, "tls"), True),
        # These failures do not depend on the probe's timing, so they count despite the stall.
        (ProbeResult(Reason.UNREACHABLE, "connect"), False),
        (ProbeResult(Reason.BUSY, "banner", 421, "too many"), False),
        (ProbeResult(Reason.BUSY, "ehlo", 450, "later"), False),
        (ProbeResult(Reason.REJECTED, "banner", 554, "no"), False),
    ],
)
async def test_which_failures_a_stall_discards(result: ProbeResult, void: bool) -> None:
    many = [target(f"192.0.2.{number}", ONCE) for number in range(1, 41)]
    async with Stage(*many) as stage:
        await stage.first_round()
        await asyncio.sleep(10)
        answer_after(stage, 1.0, result)
        while stage.peers.under_way < 10:
            await asyncio.sleep(0.01)
        stall(5)
        await asyncio.sleep(0.2)
        down = [at for at, label in health_labels(stage.scheduler).items() if label == "down"]
        assert (len(down) == 0) is void
        assert (stage.scheduler.voided == 0) is not void
        assert sum(stage.scheduler.failures.values()) == len(down)
        # Failures of probes that start after the stall count normally.
        await asyncio.sleep(10)
        assert set(health_labels(stage.scheduler).values()) == {"down"}


@pytest.mark.parametrize(("seconds", "void"), [(3.0, True), (7.0, False)])
async def test_running_probes_are_excused_for_the_length_of_the_stall(
    seconds: float, void: bool
) -> None:
    async with Stage(target(settings=ONCE)) as stage:
        await stage.until("up")
        answer_after(stage, 5.0 + seconds, TIMEOUT)
        await under_way(stage)
        stall(5)
        # Wait until the probe has timed out.
        await asyncio.sleep(seconds + 0.5)
        assert stage.scheduler.voided == int(void)
        assert stage.health() == ("up" if void else "down")


@pytest.mark.parametrize(
    ("result", "stall_seconds", "counts"),
    [
        (ProbeResult(Reason.TIMEOUT, "mail"), 0, True),
        (ProbeResult(Reason.TIMEOUT, "mail"), 5, False),
        (ProbeResult(Reason.BUSY, "mail", 421, "too slow"), 5, False),
        (ProbeResult(Reason.REFUSES_MAIL, "mail", 451, "later"), 5, True),
    ],
)
async def test_which_failed_transactions_a_stall_discards(
    monkeypatch, result, stall_seconds, counts
):
    started = asyncio.Event()

    async def transaction(*_, **__):
        started.set()
        await asyncio.sleep(1)
        return result

    monkeypatch.setattr("rrdns.prober.scheduler.check_transaction", transaction)
    async with Stage(target(settings=replace(ONCE, transaction=TransactionSettings()))) as stage:
        await started.wait()
        stall(stall_seconds)
        await asyncio.sleep(1.1)
        assert bool(stage.scheduler.failures) is counts


async def test_successes_count_however_late() -> None:
    async with Stage(target(settings=replace(ONCE, rise=1))) as stage:
        stage.peers.modes[ADDRESS] = "refused"
        await stage.until("down")
        answer_after(stage, 1.0, ProbeResult(Reason.OK))
        await under_way(stage)
        await asyncio.sleep(0.5)
        stall(5)
        await asyncio.sleep(0.01)
        assert stage.health() == "up"
        assert stage.scheduler.voided == 0


async def test_a_deadline_before_the_next_beat_is_excused_too() -> None:
    """A timeout that fires after a stall, but before the heartbeat detects it, is discarded."""

    async with Stage(target(settings=ONCE)) as stage:
        await stage.until("up")
        for moment in range(1, 61):
            answer_after(stage, 10, TIMEOUT)
            await under_way(stage)
            answer_after(stage, 0.02, ProbeResult(Reason.OK))
            # Let the probe's timeout expire up to 60 ms after the stall begins, which is around the
            # next heartbeat.
            started = stage.peers.starts[-1][0]
            await asyncio.sleep(started + 10 - moment / 1000 - now())
            stall(0.4)
            await asyncio.sleep(5)
        assert stage.scheduler.voided == 60
        assert stage.scheduler.failures == {}
        assert stage.health() == "up"


async def test_void_probes_are_reported_in_one_line(caplog: pytest.LogCaptureFixture) -> None:
    many = [target(f"192.0.2.{number}") for number in range(1, 101)]
    async with Stage(*many) as stage:
        await stage.first_round()
        answer_after(stage, 5, TIMEOUT)
        await asyncio.sleep(4)
        stall(5)
        await asyncio.sleep(2)
        # Two results per target are discarded, because each overdue probe had a second probe
        # running alongside it.
        assert stage.scheduler.voided == 200
    void = [record.message for record in caplog.records if "event=probe_void" in record.message]
    assert len(void) <= 2
    assert sum(int(line.partition("probes=")[2].split()[0]) for line in void) == 200
    assert "port=25 check=ehlo" in void[0]
    [stalled] = [record.message for record in caplog.records if "event=stalled" in record.message]
    assert stalled.startswith("event=stalled seconds=4.9")


async def test_a_stall_ages_no_verdict() -> None:
    async with Stage(target(), target("192.0.2.2")) as stage:
        stage.peers.modes[ADDRESS] = "silent"
        await stage.until("down")
        await asyncio.sleep(10)
        for _ in range(3):
            stall(valid_seconds(SETTINGS) * 2)
            # A stall must not expire the states: a dead node would return to DNS only because it
            # was not probed.
            for _ in range(400):
                assert stage.health() == "down"
                assert stage.health("192.0.2.2") == "up"
                assert not stage.scheduler.stuck
                await asyncio.sleep(0.01)
        assert "has stopped" not in " ".join(stage.scheduler.troubles())
        # After the stalls, a state without new results expires normally.
        stage.peers.modes["192.0.2.2"] = "local"
        await stage.until("unknown", valid_seconds(SETTINGS) + 5, "192.0.2.2")


async def test_a_hung_probe_is_given_up_and_started_again(caplog: pytest.LogCaptureFixture) -> None:
    async with Stage() as stage:
        await stage.until("up")
        stage.peers.modes[ADDRESS] = "hung"
        await stage.until("unknown", 60)
        assert list(stage.scheduler.stuck) == [target().key]
        await asyncio.sleep(10)
        assert len([r for r in caplog.records if "event=probe_hung" in r.message]) == 1
        assert stage.peers.under_way == 1
        # The restarted probe hangs too, so the target is still reported as stuck.
        assert list(stage.scheduler.stuck) == [target().key]
        stage.peers.modes[ADDRESS] = "ok"
        await stage.until("up", 45)
        await asyncio.sleep(1.1)
        assert not stage.scheduler.stuck
    [hung] = [record for record in caplog.records if "event=probe_hung" in record.message][:1]
    assert hung.levelno == logging.ERROR


@pytest.mark.parametrize("mode", ["broken", "cancelled"])
async def test_a_target_whose_probes_die_is_stuck(
    mode: str, caplog: pytest.LogCaptureFixture
) -> None:
    async with Stage(target(), target("192.0.2.2")) as stage:
        await stage.first_round()
        stage.peers.modes[ADDRESS] = mode
        stage.peers.modes["192.0.2.2"] = "refused"
        await asyncio.sleep(valid_seconds(SETTINGS) + 5)
        # Only the target without results is stuck; a node that refuses connections is simply down.
        assert list(stage.scheduler.stuck) == [target().key]
        assert stage.health() == "unknown"
        assert stage.health("192.0.2.2") == "down"
        assert len(stage.peers.starts_of(ADDRESS)) > 10
        stage.peers.modes[ADDRESS] = "ok"
        await asyncio.sleep(5)
        assert not stage.scheduler.stuck
        assert stage.health() == "up"
    assert len([r for r in caplog.records if "event=probe_error" in r.message]) > 10


async def test_a_local_error_is_not_stuck() -> None:
    async with Stage() as stage:
        stage.peers.modes[ADDRESS] = "local"
        await asyncio.sleep(200)
        assert not stage.scheduler.stuck


async def test_a_loop_that_stays_late_ends_in_the_plain_truth() -> None:
    async with Stage() as stage:
        await stage.until("up")
        answer_after(stage, 0.1, TIMEOUT)
        began, troubles = now(), set[str]()
        while stage.scheduler.states[target().key].verdict is Verdict.UP:
            await asyncio.sleep(0.01)
            stall(0.3)
            troubles |= set(stage.scheduler.troubles())
        assert 10 < now() - began < 40
        assert troubles == {"this machine is too busy to check 1 addresses in time"}
        assert stage.scheduler.voided > 1


async def test_waiting_in_line_is_not_stuck_but_is_reported(
    caplog: pytest.LogCaptureFixture,
) -> None:
    many = [target(f"192.0.2.{number}") for number in range(1, 101)]
    async with Stage(*many, concurrency=2) as stage:
        stage.peers.modes = {one.address: "silent" for one in many}
        # A round of 100 probes of 2 s, two at a time, takes longer than a health state is valid.
        await asyncio.sleep(300)
        assert not stage.scheduler.stuck
        assert stage.peers.most_under_way == 2
        assert {len(stage.peers.starts_of(one.address)) for one in many} <= {2, 3, 4}
    behind = [r.message for r in caplog.records if "event=probes_behind" in r.message]
    assert 4 <= len(behind) <= 6
    assert behind[0].endswith("concurrency=2")
