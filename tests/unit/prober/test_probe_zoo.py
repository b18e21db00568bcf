"""Tests the probe result for each mail server in a collection of odd ones (the "zoo")."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
from support.smtp.fake_servers import outcome, peer
from support.smtp.tls import NAME, trusted
from support.smtp.zoo import PLAIN_ANIMALS, Animal
from support.smtp.zoo_tls import TLS_ANIMALS
from support.stages.clocks import IDLE_TIME

from rrdns.model.targets import ProbeResult, Target
from rrdns.prober.probe import probe

ANIMALS = PLAIN_ANIMALS + TLS_ANIMALS


@pytest.fixture(scope="module")
def anyio_backend() -> object:
    """Let only the servers that are silent or slow run into a timeout."""
    return IDLE_TIME


async def visit(animal: Animal) -> ProbeResult:
    async with peer(animal.handler) as port:
        settings = replace(animal.settings, port=port)
        return await probe(Target("127.0.0.1", settings, NAME), helo="probe.test")


async def visit_all() -> dict[str, ProbeResult]:
    results = await asyncio.gather(*(visit(animal) for animal in ANIMALS))
    return {animal.name: result for animal, result in zip(ANIMALS, results, strict=True)}


@pytest.fixture(scope="module")
async def results(
    tmp_path_factory: pytest.TempPathFactory,
) -> AsyncIterator[dict[str, ProbeResult]]:
    """Probe all fake mail servers concurrently, because some of them are slow."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SSL_CERT_FILE", trusted(tmp_path_factory.mktemp("trust")))
        yield await visit_all()


@pytest.mark.parametrize("animal", ANIMALS, ids=lambda animal: animal.name)
def test_an_animal(animal: Animal, results: dict[str, ProbeResult]) -> None:
    assert outcome(results[animal.name]) == animal.expected


def test_no_two_have_the_same_name() -> None:
    assert len({animal.name for animal in ANIMALS}) == len(ANIMALS)
