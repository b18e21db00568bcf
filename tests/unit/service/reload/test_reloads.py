import logging
import os
import signal
from contextlib import AsyncExitStack

import pytest
from support.machines.ports import free_port
from support.smtp.fake_servers import silent
from support.stages.service import Stage
from support.waiting import until
from support.worlds.tables import rcode

from rrdns.config.files.loader import LoadResult, load
from rrdns.service.reload import reloads
from rrdns.service.service import Service

# --- reloading the configuration ----------------------------------------------------------------


async def test_a_good_reload_changes_the_answers(
    stage: Stage, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    stage.write("127.0.4.1", check="none")
    async with stage.running() as service:
        before = service.view()
        assert rcode(await stage.ask("new.test.", "MX")) == 5
        stage.write("127.0.4.1", "127.0.4.2", check="none", domains="customer.test, new.test")
        done = await service.reload()
        assert not done.errors
        # `listen` is reported as changed because the test server does not use the port in the file.
        assert list(done.changes) == [
            "nodes: added server2",
            "hosts: changed mx1.example.com.",
            "domains: 1 added (new.test)",
            "server: listen changed, which takes effect after a restart",
        ]
        after = service.view()
        assert rcode(await stage.ask("new.test.", "MX")) == 0
        assert await stage.addresses() == {"127.0.4.1", "127.0.4.2"}
        assert after.config.sha256 != before.config.sha256
        assert after.generation > before.generation
        assert after.reload.last_successful
        assert after.reload.loaded_at >= before.reload.loaded_at
        # Ignore systemd watchdog messages, which may be sent in between on a slow machine.
        states = [state for state in stage.notifier.states if state != "WATCHDOG=1"]
        assert states == ["READY=1", "RELOADING=1", "READY=1"]

    assert "event=changed server: listen changed, which takes effect after a restart" in caplog.text


async def test_a_bad_reload_changes_nothing(stage: Stage) -> None:
    stage.write("127.0.4.1", check="none")
    async with stage.running() as service:
        before = service.view()
        stage.path.write_text(stage.path.read_text() + "colour: red\nshape: round\n")
        errors = (await service.reload()).errors
        assert len(errors) == 2
        assert all(str(stage.path) in line for line in errors)
        after = service.view()
        assert after.snapshot is before.snapshot
        assert after.generation == before.generation
        assert not after.reload.last_successful
        assert after.reload.last_error == "\n".join(errors)
        assert after.reload.last_success_at == before.reload.last_success_at
        assert after.reload.loaded_at == before.reload.loaded_at
        stage.path.unlink()
        assert "cannot read the configuration" in (await service.reload()).errors[0]
        stage.write("127.0.4.1", check="none")
        assert not (await service.reload()).errors
        assert service.view().reload.last_error is None
        assert rcode(await stage.ask()) == 0


async def test_a_fault_of_a_reload_is_reported_and_changes_nothing(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def broken(_path: str, **_: object) -> LoadResult:
        raise RuntimeError("a fault of ours")

    stage.write("127.0.4.1", check="none")
    async with stage.running() as service:
        monkeypatch.setattr(reloads, "load", broken)
        os.kill(os.getpid(), signal.SIGHUP)
        await until(lambda: not service.view().reload.last_successful, "the reload to be refused")
        assert "a fault of ours" in str(service.view().reload.last_error)
        assert rcode(await stage.ask()) == 0
    assert "please report it" in caplog.text


async def test_sighup_reloads(stage: Stage) -> None:
    stage.write("127.0.4.1", check="none")
    async with stage.running() as service:
        generation = service.view().generation
        os.kill(os.getpid(), signal.SIGHUP)
        await until(lambda: service.view().generation > generation, "the reload")
        await service.reloads.settled()


async def test_a_node_that_a_reload_adds_waits_for_its_verdict(stage: Stage) -> None:
    await stage.peers.add("127.0.4.1")
    await stage.peers.add("127.0.4.2", silent)
    stage.write("127.0.4.1")
    async with stage.running() as service:
        stage.write("127.0.4.1", "127.0.4.2", timeout="31s")
        assert not (await service.reload()).errors
        assert len(service.view().states) == 2
        assert await stage.addresses() == {"127.0.4.1"}


async def test_a_node_that_a_reload_adds_comes_in_with_its_verdict(stage: Stage) -> None:
    await stage.peers.add("127.0.4.1")
    await stage.peers.add("127.0.4.2")
    stage.write("127.0.4.1")
    async with stage.running() as service:
        stage.write("127.0.4.1", "127.0.4.2")
        assert not (await service.reload()).errors

        async def both_are_there() -> bool:
            return await stage.addresses() == {"127.0.4.1", "127.0.4.2"}

        await until(both_are_there, "the new node")


async def test_a_reload_without_change_warns_of_nothing(
    stage: Stage, caplog: pytest.LogCaptureFixture
) -> None:
    stage.write("127.0.4.1", check="none")
    stage.path.write_text(stage.path.read_text().replace("5399", str(free_port())))
    loaded = load(stage.path)
    async with AsyncExitStack() as stack:
        service = Service(LoadResult(loaded.config, ()), None)
        await service.start(stack)
        generation = service.view().generation
        with caplog.at_level(logging.WARNING):
            assert not (await service.reload()).errors
        assert service.view().generation == generation + 1
    assert [record.getMessage() for record in caplog.records] == [
        f"event=config_problem {problem}" for problem in loaded.problems
    ]


# --- starting with a configuration that has invalid lines ---------------------------------------


async def test_a_cold_start_with_bad_lines_says_so(stage: Stage) -> None:
    stage.write("127.0.4.1", check="none")
    text = stage.path.read_text()
    text = text.replace("names: [customer.test]", "file: domains.txt")
    stage.path.write_text(text)
    (stage.path.parent / "domains.txt").write_text("customer.test\nnot..good.test\n")
    loaded = load(stage.path, tolerant=True)
    service = Service(loaded, None)
    assert not service.view().reload.last_successful
    assert "domains.txt:2" in str(service.view().reload.last_error)
    assert not service.view().ready
