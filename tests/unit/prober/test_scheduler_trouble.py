"""Tests how the scheduler logs and reports its own problems."""

import asyncio
import logging
import re
import socket
import time
from dataclasses import replace

import pytest
from support.stages.scheduler import ADDRESS, SETTINGS, VIRTUAL_TIME, Stage, now, target

from rrdns.health.check_state import valid_seconds
from rrdns.model.targets import (
    Check,
    ProbeResult,
    Reason,
    Target,
    Verdict,
)
from rrdns.prober.scheduler import Scheduler


@pytest.fixture
def anyio_backend() -> object:
    """Run these tests in virtual time."""
    return VIRTUAL_TIME


async def test_a_dead_checker_lets_its_verdict_lapse(monkeypatch: pytest.MonkeyPatch) -> None:
    async with Stage() as stage:
        stage.peers.modes[ADDRESS] = "refused"
        await stage.until("down")
        await asyncio.sleep(10)
        never = asyncio.Event()

        async def hang(_: Target) -> ProbeResult:
            await never.wait()
            raise AssertionError

        monkeypatch.setattr(stage.peers, "_result", hang)
        last = stage.scheduler.states[target().key].fast.renewed_at
        assert last is not None
        stage.changes.clear()
        await asyncio.sleep(last + valid_seconds(SETTINGS) - now() - 0.01)
        assert stage.health() == "down"
        assert not stage.scheduler.stuck
        # When the state expires, the target's health, the stuck list and the change callback all
        # reflect that at once.
        await stage.until("unknown", 1.1)
        assert stage.scheduler.states[target().key].verdict is Verdict.UNKNOWN
        assert list(stage.scheduler.stuck) == [target().key]
        assert len(stage.changes) == 1
        assert stage.changes[0] - last - valid_seconds(SETTINGS) < 1.1


async def test_a_local_error_ages_to_unknown_and_is_logged_once(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async with Stage() as stage:
        await stage.until("up")
        stage.peers.modes[ADDRESS] = "local"
        await asyncio.sleep(valid_seconds(SETTINGS) - 3)
        assert stage.health() == "up"
        await stage.until("unknown", 5)
        assert stage.scheduler.states[target().key].fast.last == ProbeResult(
            Reason.LOCAL, "connect", seconds={"quit": 0.01}
        )
        assert stage.scheduler.failures[target().key, Reason.LOCAL] > 5
    assert len([r for r in caplog.records if "event=probe_local" in r.message]) == 1


async def test_a_timeout_while_the_loop_was_late_is_void() -> None:
    async with Stage() as stage:
        await stage.until("up")
        last = stage.scheduler.states[target().key].fast.last
        stage.peers.modes[ADDRESS] = "late"
        # Wait for less than ten seconds, because after that even results from a stalled loop count.
        await asyncio.sleep(9)
        assert stage.scheduler.voided >= 2
        assert stage.scheduler.failures == {}
        state = stage.scheduler.states[target().key]
        assert (state.verdict, state.fast.failures) == (Verdict.UP, 0)
        assert state.fast.last is not None
        assert last is not None
        assert state.fast.last.reason is last.reason
        # Once the stall is over, timeouts count again.
        stage.peers.modes[ADDRESS] = "silent"
        await stage.until("down", 8)


async def test_a_bug_in_a_probe_raises_a_warning_and_probing_goes_on(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async with Stage() as stage:
        await stage.until("up")
        stage.peers.modes[ADDRESS] = "broken"
        await asyncio.sleep(10)
        [(_, warning)] = stage.scheduler.states[target().key].warnings
        assert warning.caution == "inconclusive"
        assert warning.text.startswith("the fast check crashed: RuntimeError")
        stage.peers.modes[ADDRESS] = "refused"
        await stage.until("down", 4)
    errors = [record for record in caplog.records if record.levelno == logging.ERROR]
    assert 3 <= len(errors) <= 4
    assert errors[0].message == f"event=probe_error address={ADDRESS} port=25 check=ehlo"
    assert errors[0].exc_info


async def test_logged_events(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "rrdns.health")
    async with Stage() as stage:
        await stage.until("up")
        stage.scheduler.set_targets([target()], used_by={target().key: "server1/primary"})
        await asyncio.sleep(10)
        stage.peers.modes[ADDRESS] = "refused"
        await stage.until("down")
        stage.peers.modes[ADDRESS] = "local"
        await stage.until("unknown")
    place = f"address={ADDRESS} port=25 check=ehlo"
    used = f"{place} used_by=server1/primary"
    said = [re.sub(r"_seconds=\d+\.\d+", "_seconds=N", r.message) for r in caplog.records]
    assert list(zip([r.levelname for r in caplog.records], said, strict=True)) == [
        (
            "INFO",
            f"event=target_state {place} state=up was=unknown was_seconds=N"
            ' result=ok code=250 text="mx \\"ready\\""',
        ),
        (
            "WARNING",
            f"event=target_state {used} state=down was=up was_seconds=N"
            " result=unreachable phase=connect",
        ),
        ("WARNING", f"event=probe_local result=local phase=connect probes=1 {used}"),
        (
            "WARNING",
            f"event=target_state {used} state=unknown was=down was_seconds=N unrenewed_seconds=N"
            " result=local phase=connect",
        ),
    ]
    # The log shows that the first state was decided 20 ms after the start.
    assert "was_seconds=0.020 " in caplog.records[0].message


async def test_each_probe_is_logged_for_debugging(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.DEBUG, "rrdns.health")
    async with Stage():
        await asyncio.sleep(10)
    assert len([r for r in caplog.records if r.message.startswith("event=probe ")]) >= 4


async def test_the_last_result_has_the_seconds_of_quit() -> None:
    async with Stage() as stage:
        await asyncio.sleep(1)
        last = stage.scheduler.states[target().key].fast.last
        assert last is not None
        assert last.seconds == {"connect": 0.02, "quit": 0.01}


@pytest.mark.parametrize(
    ("configured", "host_name", "said"),
    [
        (None, "ns1.example.com", "ns1.example.com"),
        ("own.test", "ns1.example.com", "own.test"),
        (None, "ns1", None),
    ],
)
async def test_helo(
    configured: str | None, host_name: str, said: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: host_name)
    monkeypatch.setattr(socket, "getfqdn", lambda: host_name)
    async with Stage(target(settings=replace(SETTINGS, helo=configured))) as stage:
        await asyncio.sleep(1)
        assert stage.peers.helos == {said}


async def test_a_name_that_only_the_resolver_knows_is_learnt(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "ns1")
    monkeypatch.setattr(socket, "getfqdn", lambda: "ns1.example.com")
    async with Stage() as stage:
        deadline = time.monotonic() + 30
        while "ns1.example.com" not in stage.peers.helos:
            assert time.monotonic() < deadline
            await asyncio.sleep(0.5)


async def test_closing_twice_and_without_targets() -> None:
    async with Stage() as stage:
        await stage.scheduler.close()
        probes = len(stage.peers.starts)
        await asyncio.sleep(10)
        assert len(stage.peers.starts) == probes
    scheduler = Scheduler(concurrency=1, on_change=lambda _key, _state: None)
    await scheduler.close()


async def test_a_time_without_probes_is_no_trouble(caplog):
    async with Stage(target(settings=replace(SETTINGS, check=Check.NONE))) as stage:
        await asyncio.sleep(60)
        assert not list(stage.scheduler.troubles())
        stage.set([target()], reload=True)
        await stage.until("up")
        # Only the scheduler's timer expires states, so an expiry proves that the timer runs.
        stage.peers.modes[ADDRESS] = "local"
        await stage.until("unknown")
    assert "event=stalled" not in caplog.text
