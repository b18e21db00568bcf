"""Tests that answers still follow health checks if a publisher input fails, which is reported."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from support.stages.service import GREETS, REFUSES, Stage
from support.waiting import until
from support.worlds.views import texts_of

from rrdns.model.names import from_text
from rrdns.service import publisher as module

BOTH = {"127.0.4.1", "127.0.4.2"}


def fail(*_: object) -> Any:
    raise RuntimeError("a bug")


def failing_once(works: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function so that its first call raises and later calls work."""
    calls = []

    def call(*args: Any, **kwargs: Any) -> Any:
        calls.append(args)
        return fail() if len(calls) == 1 else works(*args, **kwargs)

    return call


async def test_a_dead_node_is_removed_even_if_an_input_fails(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(module, "_RETRY_SECONDS", 0.05)
    for address in BOTH:
        await stage.peers.add(address)
    stage.write(*BOTH)
    # The node fails again and again, and flap damping would delay each return.
    stage.path.write_text(stage.path.read_text().replace("rise: 1,", "rise: 1, damping: false,"))
    async with stage.running() as service:
        publisher = service.publisher

        async def follows(name: str, handler: Any, expected: set[str]) -> None:
            stage.peers.handlers["127.0.4.2"] = handler

            async def is_right() -> bool:
                return await stage.addresses() == expected

            await until(is_right, f"the answers follow while {name} fails")

        for name in ("overrides", "signed", "number"):
            with monkeypatch.context() as patch:
                patch.setattr(publisher, "_inputs", replace(publisher._inputs, **{name: fail}))
                await follows(name, REFUSES, {"127.0.4.1"})
                (trouble,) = texts_of(service.troubles())
                assert "could not be applied: see the log" in trouble
            await follows(name, GREETS, BOTH)
            await until(lambda: not service.troubles(), "no trouble is left")
        with monkeypatch.context() as patch:
            healths = failing_once(publisher._inputs.assessments)
            patch.setattr(publisher, "_inputs", replace(publisher._inputs, assessments=healths))
            await follows("healths", REFUSES, {"127.0.4.1"})
        await follows("healths", GREETS, BOTH)
        for place, name in (
            (publisher._outlet, "publish"),
            (publisher, "_snapshot"),
            (module, "compile_table"),
        ):
            with monkeypatch.context() as patch:
                patch.setattr(place, name, failing_once(getattr(place, name)))
                await follows(name, REFUSES, {"127.0.4.1"})
            await follows(name, GREETS, BOTH)
        for number, listener in enumerate(publisher._listeners):
            publisher._listeners[number] = fail
            await follows("a listener", REFUSES, {"127.0.4.1"})
            publisher._listeners[number] = listener
            await follows("a listener", GREETS, BOTH)
    assert caplog.text.count("event=publish_impaired") == 6
    assert caplog.text.count("event=publish_failed") == 1
    assert "event=listener_failed" in caplog.text


async def test_a_part_that_fails_keeps_no_configuration_from_the_others(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    await stage.peers.add("127.0.4.1")
    stage.write("127.0.4.1")
    async with stage.running() as service:
        with monkeypatch.context() as patch:
            patch.setattr(service.checking, "adopt", fail)
            stage.write("127.0.4.1", domains="new.test")
            assert not (await service.reload()).errors
            assert from_text("new.test") in service.publisher.table.snapshot.domains
            assert "NodeChecks still uses an older configuration" in " ".join(
                texts_of(service.troubles())
            )
        await service.reload()
        assert not service.troubles()
