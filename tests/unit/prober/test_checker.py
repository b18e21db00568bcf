"""Tests how the checker handles requests and what it reports, without a separate process."""

import asyncio
import itertools
import logging
import socket
from collections.abc import Iterator
from functools import partial

import pytest
from support.stages.clocks import in_idle_time
from support.stages.service import Peers
from support.waiting import until
from support.wire.accepting import accepting, stop_listening
from support.worlds.assessments import fast_step, fresh

from rrdns.model.targets import ProbeResult, ProbeSettings, Reason, Target, Verdict
from rrdns.prober.checker import Checker
from rrdns.prober.messages import Channel, Outvoted, Report, Watch
from rrdns.prober.scheduler import Scheduler


@pytest.fixture(autouse=True)
def _restored_logging() -> Iterator[None]:
    root = logging.getLogger()
    handlers, level = list(root.handlers), root.level
    yield
    root.handlers[:] = handlers
    root.setLevel(level)


async def test_it_checks_reports_changes_and_ends_with_the_server() -> None:
    peers, reports = Peers(), list[Report]()
    await peers.add("127.0.4.33")
    settings = ProbeSettings(port=peers.port, interval_seconds=0.05)
    target = Target("127.0.4.33", settings)
    ours = Channel(reports.append, lambda: None)
    checker = Checker()
    loop = asyncio.get_running_loop()
    for end, sock in zip((ours, checker.channel), socket.socketpair(), strict=True):
        await loop.create_unix_connection(lambda end=end: end, sock=sock)  # type: ignore[misc]
    work = asyncio.create_task(checker.work())
    ours.send(Watch((target,), {target.key: "server1/primary"}, 5, level=logging.INFO))

    def tell_up() -> list[Report]:
        matching = [each for each in reports if target.key in each.states]
        return [each for each in matching if each.states[target.key].verdict is Verdict.UP]

    await until(tell_up, "a verdict")
    # A state change is reported on its own, without log lines, so that DNS answers change quickly.
    assert (len(tell_up()[0].states), tell_up()[0].log) == (1, ())

    def log() -> list[str]:
        lines = [line.text for report in reports for line in report.log]
        return [line for line in lines if not line.startswith("event=stalled")]

    await until(log, "the log")
    [line, *_] = log()
    assert "event=target_state" in line
    assert "server1/primary" in line
    # A removed target is no longer reported.
    ours.send(Watch((), {}, 5, level=logging.ERROR))
    await until(lambda: not checker._scheduler.states)
    ours.close()
    await asyncio.wait_for(work, 60)
    await peers.close()


@in_idle_time
async def test_isolated_failures_reach_flap_damping(monkeypatch):
    """Every fourth connection is closed at once, so the node never fails twice in a row."""
    connections = itertools.count(1)

    async def node(reader, writer):
        if next(connections) % 4:
            writer.write(b"220 node.example ESMTP\r\n")
            while (line := await reader.readline()) and not line.startswith(b"QUIT"):
                writer.write(b"250 ok\r\n")

    server = await asyncio.start_server(accepting(node), "127.0.0.1", 0)
    settings = ProbeSettings(port=server.sockets[0].getsockname()[1], interval_seconds=0.05)
    target, states = Target("127.0.0.1", settings), []

    def take(report):
        states.extend(report.states.values())

    loop = asyncio.get_running_loop()
    # The failures must fall into a window of 25 intervals.
    monkeypatch.setattr("rrdns.prober.checker.Scheduler", partial(Scheduler, clock=loop.time))
    ours, checker = Channel(take, lambda: None), Checker()
    for end, sock in zip((ours, checker.channel), socket.socketpair(), strict=True):
        await loop.create_unix_connection(lambda end=end: end, sock=sock)
    work = asyncio.create_task(checker.work())
    ours.send(Watch((target,), {target.key: "server1/primary"}, 5, level=logging.INFO))
    await until(lambda: states and states[-1].assessment.is_damped, "damping")
    assert states[-1].flaps.falls == ()
    ours.close()
    await asyncio.wait_for(work, 60)
    await stop_listening(server)


async def test_the_notice_of_a_time_alone_ends_the_hold_of_a_target_that_is_down():
    target, state = Target("127.0.0.1", ProbeSettings(port=1, fall=1, rise=1)), fresh()
    for reason in (Reason.OK, Reason.UNREACHABLE) * 2:
        state = fast_step(state, ProbeResult(reason), 1.0, target.settings)
    checker, key = Checker(), target.key
    checker._take(Watch((target,), {key: "server1/primary"}, 5, states={key: state}))
    for was_alone in (False, True):
        checker._take(Outvoted(key, was_alone))
        assert checker._scheduler.states[key].assessment.is_damped is not was_alone
    await checker._scheduler.close()
