"""Tests how a server joins and leaves a cluster and shares its overrides, without etcd."""

import asyncio
import sys
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from support.waiting import until
from support.worlds.assessments import labels
from support.worlds.tables import CONFIGURATION, configure

from rrdns.features.cluster import membership as module
from rrdns.features.cluster.membership import Membership
from rrdns.features.cluster.override_records import Record
from rrdns.features.cluster.service import ClusterMember
from rrdns.features.cluster.store import SharedOverridesFile
from rrdns.model.settings import Config
from rrdns.model.targets import Verdict
from rrdns.selection.overrides import OverrideRequest
from rrdns.service.checks import NodeChecks
from rrdns.service.overrides import OperatorOverrides
from rrdns.service.publisher import Publisher

CLUSTER = 'cluster: {etcd: {endpoints: ["http://127.0.0.1:1"]}, name: ns1}\n'


class Offline(Membership):
    """A cluster member that never connects to etcd."""

    async def run(self) -> None:
        await asyncio.Event().wait()


class Stage:
    """The cluster component and the components that it needs; no health check runs."""

    def __init__(self, config: Config, directory: Path) -> None:
        self.publisher = Publisher(config)
        self.checking = checking = NodeChecks(
            self.publisher, lambda: None, asyncio.Event(), lambda: pytest.fail("no")
        )
        self.operator_overrides = OperatorOverrides(self.publisher, lambda: None)
        self.file = SharedOverridesFile(directory)
        self.cluster_member = ClusterMember(
            self.publisher,
            checking,
            self.operator_overrides,
            lambda: self.file,
        )
        checking.adopt(config)

    @property
    def name(self) -> str | None:
        """The server's name in the cluster, or None if it is in no cluster."""
        shown = self.cluster_member.cluster
        return None if shown is None else shown.name

    def goes_by_its_own_checks(self) -> bool:
        decided = self.cluster_member.decide(self.checking.checks.assessments())
        return set(labels(decided).values()) == {"unknown"}


@pytest.fixture
async def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Stage]:
    monkeypatch.setattr(module, "Membership", Offline)
    staged = Stage(configure(CONFIGURATION + CLUSTER), tmp_path)
    async with AsyncExitStack() as stack:
        await staged.cluster_member.start(stack)
        staged.publisher.begin()
        yield staged


async def test_an_override_is_passed_on_and_followed_and_kept(stage: Stage, tmp_path: Path) -> None:
    done = await stage.operator_overrides.override(
        OverrideRequest("server1", Verdict.DOWN, None, "new disks")
    )
    assert done.not_shared == "etcd does not answer"
    overrides, synced, _ = stage.file.load()
    assert (overrides["server1", None].reason, synced) == ("new disks", {})
    (tmp_path / "orders.json").unlink()
    stage.cluster_member.on_override(("server1", None), Record(None, time.time() + 1, "ns2"))
    assert stage.operator_overrides.current == {}
    await until((tmp_path / "orders.json").exists, "the order of the other server is kept")


async def test_a_reload_leaves_a_cluster_and_joins_another(stage: Stage) -> None:
    assert stage.name == "ns1"
    stage.cluster_member.adopt(configure(CONFIGURATION + CLUSTER.replace("ns1", "ns4")))
    assert stage.name == "ns4"
    stage.cluster_member.adopt(configure())
    assert stage.name is None
    assert stage.goes_by_its_own_checks()


async def test_without_its_library_a_server_goes_by_its_own_checks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setitem(sys.modules, module.__name__, None)
    stage = Stage(configure(CONFIGURATION + CLUSTER), tmp_path)
    async with AsyncExitStack() as stack:
        await stage.cluster_member.start(stack)
        assert stage.name is None
        assert stage.goes_by_its_own_checks()
    assert "EXTRAS=etcd" in caplog.text


async def test_a_configuration_before_the_start_joins_nothing(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    joined: list[str] = []
    monkeypatch.setattr(Offline, "__init__", lambda *_: joined.append("joined"))
    stage.cluster_member.adopt(configure(CLUSTER + CONFIGURATION))
    assert joined == []


async def test_an_expiry_is_no_new_order(stage: Stage) -> None:
    place, drain = ("server1", None), Record(Verdict.DOWN, 1000.0, "ns2", "", 0.0, 0.01)
    shared = stage.cluster_member._shared
    shared.applied[place] = drain
    stage.cluster_member.on_override(place, drain)
    await until(lambda: not stage.operator_overrides.current, "the drain expires")
    assert shared.applied[place] == Record(None, 1000.0, "ns2")
