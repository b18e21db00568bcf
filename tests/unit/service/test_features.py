"""Tests that a feature is loaded when first configured, and reaches the status."""

from types import SimpleNamespace

from support.machines.ports import free_port
from support.stages.service import Stage

from rrdns.config.files.loader import load
from rrdns.features.table import FEATURES, Feature
from rrdns.service.component import Component
from rrdns.status.concerns import Concern, Level
from rrdns.status.entries import status
from rrdns.status.feature_status import FeatureMetric, FeatureStatus
from rrdns.status.headline import others
from rrdns.web.exposition import Exposition


class Example(Component):
    is_running = False

    async def start(self, stack):
        self.is_running = True
        stack.callback(setattr, self, "is_running", False)

    def status(self):
        return FeatureStatus(
            {"example": 1},
            concerns=[Concern(Level.WARNING, "an example")],
            metrics=[FeatureMetric("rrdns_example", "gauge", "An example.", (), lambda: [((), 7)])],
        )


async def test_a_small_server_loads_no_feature(stage: Stage):
    await stage.peers.add("127.0.4.1")
    stage.write("127.0.4.1")
    async with stage.running() as service:
        await service.reload()
        assert service.features.components == ()
        view = service.view()
        assert view.snapshot is service.publisher.table.snapshot
        assert view.sources == service.domains.status().sources


def running_as_written(stage: Stage):
    """Listen where the file says, so that no restart is pending after a reload."""
    stage.path.write_text(stage.path.read_text().replace(":5399", f":{free_port()}"))
    return stage.running(listen=load(stage.path).config.server.listen)


async def test_every_feature_can_start_in_a_running_server(stage: Stage):
    await stage.peers.add("127.0.4.1")
    stage.write("127.0.4.1")
    async with running_as_written(stage) as service:
        keys = status(service.view()).keys()
        for feature in FEATURES:
            await service.features.require(feature.package)
        assert not (await service.reload()).refused
        assert service.troubles() == ()
        assert status(service.view()).keys() == keys


async def test_a_feature_of_a_reload_reaches_the_pages(stage: Stage, monkeypatch):
    example = Example()
    monkeypatch.setattr(Feature, "module", lambda *_: SimpleNamespace(create=lambda _: example))

    await stage.peers.add("127.0.4.1")
    stage.write("127.0.4.1")
    async with running_as_written(stage) as service:
        stage.path.write_text(stage.path.read_text() + "audit: {resolver: 127.0.0.1}\n")
        assert not (await service.reload()).refused
        assert example.is_running
        document = status(service.view())
        assert document["example"] == 1
        assert list(others(document)) == example.status().concerns
        assert b"\nrrdns_example 7.0\n" in b"".join(Exposition().render(service.view(), "")[1])
    assert not example.is_running


async def test_a_reload_turns_on_signing_and_transfers(stage: Stage, tmp_path):
    await stage.peers.add("127.0.4.1")
    stage.write("127.0.4.1")
    state = tmp_path / "state"
    state.mkdir()
    text = stage.path.read_text().replace("state_directory: null", f"state_directory: {state}")
    stage.path.write_text(text)
    async with stage.running() as service:
        assert service.features.get("dnssec") is None
        text = text.replace("    hosts:\n", "    dnssec: true\n    hosts:\n")
        stage.path.write_text(text + "transfers: {secondaries: [{network: 127.0.0.0/8}]}\n")
        reloaded = await service.reload()
        assert not reloaded.refused, reloaded.errors
        assert any(line.startswith("dnssec: signed: example.com") for line in reloaded.changes)
        assert service.publisher.table.snapshot.signed
        assert service.features.get("secondaries") is not None
        assert service.troubles() == ()
    assert (state / "dnssec.json").exists()
