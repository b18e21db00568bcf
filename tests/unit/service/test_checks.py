"""Tests when startup waits for the first health checks, and which states a restart restores."""

import asyncio
import socket
import time
from collections.abc import Mapping
from contextlib import AsyncExitStack
from pathlib import Path

from support.waiting import until
from support.worlds.assessments import fast_step, fresh, labels
from support.worlds.tables import CONFIGURATION, configure

from rrdns.health.state import TargetState
from rrdns.model.targets import Override, ProbeResult, ProbeSettings, Reason, TargetKey, Verdict
from rrdns.prober.messages import Channel, Report
from rrdns.prober.spawn import CheckerProcess
from rrdns.service.checks import NodeChecks
from rrdns.service.publisher import Inputs, Publisher
from rrdns.store.verdicts import VerdictFile

ONCE = ProbeSettings(fall=1, rise=1)


class Checker:
    """A fake checker process that sends the results that a test gives it."""

    def __init__(self) -> None:
        ours, self._theirs = socket.socketpair()
        self.process = CheckerProcess(0, ours, is_gone=True)
        self._channel = Channel(lambda _: None, lambda: None)
        self._connected = False

    async def report(self, reasons: Mapping[TargetKey, Reason]) -> None:
        """Report one health check result for each of these targets."""
        loop, now = asyncio.get_running_loop(), time.monotonic()
        if not self._connected:
            self._connected = True
            await loop.create_unix_connection(lambda: self._channel, sock=self._theirs)
        states = {
            key: fast_step(fresh(now), ProbeResult(reason), now, ONCE)
            for key, reason in reasons.items()
        }
        self._channel.send(Report(states, {}, 0, (), ()))

    def close(self) -> None:
        """Close the checker's end of the channel."""
        if self._connected:
            self._channel.close()
        else:
            self._theirs.close()


class Stage:
    """The health check component of a server, connected to a fake checker."""

    def __init__(self, directory: Path) -> None:
        inputs = Inputs(assessments=lambda: self.checking.checks.assessments())
        self.publisher = Publisher(configure(CONFIGURATION), inputs)
        self.checker = Checker()
        self.stopping = asyncio.Event()
        self.checking = NodeChecks(
            self.publisher,
            lambda: VerdictFile(directory),
            self.stopping,
            lambda: self.checker.process,
        )

    async def start(self, stack: AsyncExitStack) -> None:
        """Start the health checks; closing `stack` stops them and the fake checker."""
        stack.callback(self.checker.close)
        await self.checking.start(stack)

    @property
    def states(self) -> Mapping[TargetKey, TargetState]:
        return self.checking.checks.states


async def test_a_start_waits_for_the_first_verdicts_and_the_next_one_has_them(
    tmp_path: Path,
) -> None:
    first = Stage(tmp_path)
    async with AsyncExitStack() as stack:
        start = asyncio.create_task(first.start(stack))
        await until(lambda: first.states, "the targets are known")
        one, *others = first.states
        await first.checker.report(dict.fromkeys(others, Reason.OK))
        await until(lambda: labels(first.checking.checks.assessments())[others[-1]] == "up")
        assert not start.done()
        await first.checker.report({one: Reason.UNREACHABLE})
        await start
        assert labels(first.checking.checks.assessments())[one] == "down"
    second = Stage(tmp_path)
    async with AsyncExitStack() as stack:
        # Every target has a restored state, so the second start does not wait for health checks.
        await second.start(stack)
        assert labels(second.checking.checks.assessments()) == labels(
            first.checking.checks.assessments()
        )


async def test_a_request_to_stop_ends_the_wait(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    async with AsyncExitStack() as stack:
        start = asyncio.create_task(stage.start(stack))
        await until(lambda: stage.states, "the targets are known")
        stage.stopping.set()
        await start
        assert set(labels(stage.checking.checks.assessments()).values()) == {"unknown"}


async def test_a_new_verdict_is_published(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    stage.stopping.set()
    async with AsyncExitStack() as stack:
        await stage.start(stack)
        stage.publisher.begin()
        one, *_ = stage.states
        await stage.checker.report({one: Reason.UNREACHABLE})
        await until(lambda: stage.publisher.table.snapshot.assessments[one].label == "down")


async def test_a_reload_has_its_own_targets_checked(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    stage.stopping.set()
    async with AsyncExitStack() as stack:
        await stage.start(stack)
        config = configure(CONFIGURATION.replace("192.0.2.11", "192.0.2.99"))
        await stage.publisher.revise(lambda _: config)
        stage.checking.adopt(config)
        new = [key for key, state in stage.states.items() if state.assessment.is_pending]
        assert [key.address for key in new] == ["192.0.2.99"]
        assert labels(stage.checking.checks.assessments())[new[0]] == "pending"
        assert "192.0.2.11" not in {key.address for key in stage.states}


async def test_a_drain_covers_an_address_that_a_reload_gives_to_the_node(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    stage.stopping.set()
    async with AsyncExitStack() as stack:
        await stage.start(stack)
        stage.checking.follow({("server1", "primary"): Override(Verdict.DOWN, 0.0)})
        config = configure(CONFIGURATION.replace("192.0.2.11", "192.0.2.99"))
        await stage.publisher.revise(lambda _: config)
        stage.checking.adopt(config)
        assert "192.0.2.99" in {key.address for key, one in stage.states.items() if one.is_drained}
