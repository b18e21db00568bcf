"""Tests the votes that a server sends to its cluster and receives from it, without etcd."""

import asyncio
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from support.worlds.assessments import Assessed, fast_step, labels

from rrdns.config.files.loader import load
from rrdns.features.cluster import membership
from rrdns.features.cluster.keys import Member
from rrdns.features.cluster.model import ClusterSettings
from rrdns.features.cluster.overrides import SharedOverrides
from rrdns.features.cluster.pool import Pool
from rrdns.features.cluster.quorum import Votes
from rrdns.features.cluster.service import ClusterMember
from rrdns.health.state import TargetState, outvoted, undamped
from rrdns.model.assessment import Evidence
from rrdns.model.targets import ProbeResult, ProbeSettings, Reason, TargetKey, Verdict
from rrdns.prober.messages import Outvoted, Report
from rrdns.service.checks import NodeChecks
from rrdns.service.overrides import OperatorOverrides
from rrdns.service.publisher import Publisher

CONFIGURATION = """\
server: {state_directory: null}
health: {transaction: false}
nodes: {server1: {primary: 192.0.2.11}, server2: {primary: 192.0.2.21}}
zones:
  example.com: {nameservers: {ns1: 198.51.100.53}, hosts: {mx1: {role: primary}}}
cluster: {name: ns1, etcd: {endpoints: ["http://127.0.0.1:1"]}}
"""
OK, REFUSED = ProbeResult(Reason.OK), ProbeResult(Reason.UNREACHABLE, "connect")
FALL, RISE = [REFUSED] * 2, [OK] * 3
FLAPPING = RISE + (FALL + RISE) * 2


class StandIn:
    """A fake cluster membership that records the calls made to it."""

    latest: StandIn

    def __init__(self, settings: ClusterSettings, name: str, *_: object) -> None:
        self.name, self.settings = name, settings
        self.connected, self.alone, self.alone_since, self.name_taken = True, False, None, False
        self.overrides = SharedOverrides()
        self.members: dict[str, Member] = {}
        self.pool = Pool()
        self.trouble = None
        self.own: Votes = {}
        self.others: dict[str, Votes] = {}
        self.damped, self.details = {}, {}
        self.woken: list[TargetKey] = []
        StandIn.latest = self

    @property
    def votes(self) -> Mapping[str, Votes]:
        return {**self.others, self.name: self.own}

    def damp(self, targets) -> None:
        self.damped[self.name] = targets

    def cast(self, votes: Votes, details) -> None:
        self.own = votes
        self.details[self.name] = details

    def wake(self, target: TargetKey) -> None:
        self.woken.append(target)

    async def run(self) -> None:
        await asyncio.Event().wait()


class Server:
    """A server's cluster component, with health checks whose results the test supplies."""

    def __init__(self, publisher: Publisher) -> None:
        checking = NodeChecks(publisher, lambda: None, asyncio.Event(), lambda: pytest.fail("no"))
        operator_overrides = OperatorOverrides(publisher, lambda: None)
        self.publisher = publisher
        self.checks = checking.checks
        checking._watch(is_reload=False)
        self.part = ClusterMember(publisher, checking, operator_overrides, lambda: None)
        self.one, self.two = self.checks.states
        self.notices: list[Outvoted] = []
        self.checks._reports.send = self.notices.append

    def see(self, key: TargetKey, result: ProbeResult) -> TargetState:
        """Apply one health check result to a target, and return its new state."""
        state = fast_step(self.checks.states[key], result, 1.0, ProbeSettings())
        self.checks._enter({key: state})
        self.part.observe({key: state})
        return state

    def see_all(self, key: TargetKey, results: list[ProbeResult]) -> None:
        for result in results:
            self.see(key, result)
            self.take_notices()

    def take_notices(self) -> None:
        """Handle the notices of outvoted outages, as the checker does."""
        while self.notices:
            notice = self.notices.pop(0)
            state = self.checks.states[notice.target]
            state = (undamped if notice.was_alone else outvoted)(state, 1.0, ProbeSettings())
            self.checks._enter({notice.target: state})
            self.part.observe({notice.target: state})

    def set_alone(self, alone: bool) -> None:
        StandIn.latest.alone = alone
        self.part.on_votes()

    def is_held(self, key: TargetKey) -> bool:
        return self.part.decide(self.checks.assessments())[key].is_damped

    def decided(self):
        return labels(self.part.decide(self.checks.assessments()))


@pytest.fixture
async def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Server]:
    monkeypatch.setattr(membership, "Membership", StandIn)
    (tmp_path / "rrdns.yaml").write_text(CONFIGURATION)
    staged = Server(Publisher(load(tmp_path / "rrdns.yaml").config))
    async with AsyncExitStack() as stack:
        await staged.part.start(stack)
        yield staged


async def test_a_first_failure_wakes_the_others_once(server: Server) -> None:
    others = StandIn.latest
    for result in (OK, REFUSED, REFUSED, REFUSED, OK):
        server.see(server.one, result)
    assert others.woken == [server.one]
    assert others.own == {server.one: Verdict.DOWN}


async def test_a_woken_member_does_not_wake_others(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    hurried: list[TargetKey] = []
    monkeypatch.setattr(server.checks, "probe_now", hurried.append)
    server.see(server.one, OK)
    server.part.on_wake(server.one)
    server.part.on_wake(server.one._replace(port=26))
    assert hurried == [server.one]
    for result in (REFUSED, REFUSED):
        server.see(server.one, result)
    assert StandIn.latest.woken == []


async def test_a_local_error_withdraws_a_vote(server: Server) -> None:
    server.see(server.one, OK)
    server.see(server.two, OK)
    server.see(server.one, ProbeResult(Reason.LOCAL, "connect"))
    assert StandIn.latest.own == {server.two: Verdict.UP}


async def test_the_votes_of_all_decide_until_a_server_is_alone(server: Server) -> None:
    others = StandIn.latest
    for key in (server.one, server.two):
        server.see(key, OK)
    others.others = {"ns2": {server.one: Verdict.DOWN}, "ns3": {server.one: Verdict.DOWN}}
    assert server.decided() == {server.one: "down", server.two: "up"}
    # A server that is cut off from etcd may have a broken network itself, so the last votes apply
    # until it has checked every node again.
    others.alone = True
    assert server.decided()[server.one] == "down"


async def test_a_node_that_returns_first_is_not_answered_alone(server: Server) -> None:
    others = StandIn.latest
    for key in (server.one, server.two):
        for _ in range(2):
            server.see(key, REFUSED)
    others.others = {name: dict.fromkeys(others.own, Verdict.UP) for name in ("ns2", "ns3")}
    others.alone = True
    assert set(server.decided().values()) == {"down"}
    # Queue a health check report that the event loop has not processed yet.
    up = replace(server.checks.states[server.one], assessment=Assessed.UP)
    server.checks._reports.waiting.append(Report({server.one: up}, {}, 0, (), ()))
    assert set(server.decided().values()) == {"up"}


async def test_a_different_quorum_is_logged_once(
    server: Server, caplog: pytest.LogCaptureFixture
) -> None:
    member = Member("1", 5.0, "0.2.0", "majority")
    StandIn.latest.members = {"ns1": member, "ns2": replace(member, quorum=2)}
    for _ in range(3):
        server.part.on_votes()
    assert caplog.text.count("event=cluster_quorums_differ own=majority others=ns2:2") == 1


async def test_an_override_names_departed_members_and_the_status_waits_for_restarts(
    server: Server,
) -> None:
    now = time.time()
    StandIn.latest.pool.left = {"ns2": now - 5, "ns3": now - 100, "ns1": now, "ns4": now - 90000}
    StandIn.latest.late = AsyncMock(return_value=["ns5"])
    ns5, ns2, ns3 = await server.part.missing()
    assert ns5.startswith("ns5 has not applied the override yet")
    assert ns2.startswith("ns2 left the cluster at 20")
    assert ns3.startswith("ns3 left the cluster at 20")
    shown = server.part.cluster
    assert shown is not None
    assert shown.left.keys() == {"ns3"}


async def test_members_that_cannot_judge_a_failure_do_not_outvote_it(server: Server) -> None:
    others = StandIn.latest
    others.others = {"ns2": {server.one: Verdict.DOWN}, "ns3": {server.one: Verdict.UP}}
    others.details["ns2"] = {server.one: Evidence(frozenset({"fast"}), frozenset({"eicar"}))}
    assert server.decided()[server.one] == "up"
    others.details["ns3"] = {server.one: Evidence(frozenset({"fast", "gtube"}))}
    assert server.decided()[server.one] == "down"


@pytest.mark.parametrize("alone", [FLAPPING, FLAPPING + FALL, RISE + [REFUSED, OK] * 3])
async def test_a_hold_from_a_time_alone_does_not_vote(server: Server, alone) -> None:
    others, key = StandIn.latest, server.one
    others.others = {name: {key: Verdict.UP} for name in ("ns2", "ns3")}
    server.set_alone(True)
    server.see_all(key, alone)
    assert server.checks.states[key].assessment.is_damped
    others.damped["ns3"] = {key}
    server.set_alone(False)
    assert not server.is_held(key)
    server.take_notices()
    server.see_all(key, RISE)
    assert not server.is_held(key)
    # The node starts afresh: the second confirmed outage holds it out, and not the first.
    others.others["ns3"] = {key: Verdict.DOWN}
    for is_held in (False, True):
        server.see_all(key, FALL + RISE)
        assert server.is_held(key) is is_held


async def test_a_server_that_is_alone_keeps_its_holds_off_its_ballot(server: Server) -> None:
    """The ballot reaches etcd before the server notices that it has rejoined."""
    server.set_alone(True)
    server.see_all(server.one, FLAPPING)
    assert not StandIn.latest.damped["ns1"]


async def test_a_confirmed_hold_outlasts_a_time_alone_without_failures(server: Server) -> None:
    server.see_all(server.one, FLAPPING)
    for alone in (True, False):
        server.set_alone(alone)
        server.see_all(server.one, RISE)
    assert server.is_held(server.one)
