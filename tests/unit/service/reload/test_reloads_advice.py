"""Tests that each advice to run `reload --accept` names the lists that it would apply."""

from pathlib import Path

import pytest
from support.stages.service import Stage
from support.waiting import until
from support.worlds.served import names

from rrdns.model.errors import NoListError
from rrdns.service.cold_start import load_or_recall
from rrdns.service.service import Service

ALSO = "accepting also applies the list"
MAIN = f"{ALSO} main.txt (all 3 domains are gone (main0.test, main1.test, main2.test))"
FETCHED = f"{ALSO} cat (all 2 domains are gone (fetched0.test, fetched1.test))"
LOSS = "  - {file: reseller.txt}\n"


@pytest.fixture
def directory(stage: Stage) -> Path:
    """Write a configuration with two domain files, a fetched list and a zone's own file."""
    here = stage.path.parent
    (here / "state").mkdir()
    for word, count in (("main", 3), ("reseller", 25), ("fetched", 2)):
        (here / f"{word}.txt").write_text("\n".join(names(count, word)))
    (here / "own.zone").write_text("www 60 A 192.0.2.1\n")
    stage.write("127.0.4.1", check="none")
    text = stage.path.read_text().replace("state_directory: null", "state_directory: state")
    text = text.replace("    hosts:", "    file: own.zone\n    hosts:")
    command = f"  - command: {{run: [cat, {here}/fetched.txt]}}\n"
    stage.path.write_text(f"{text}  - {{file: main.txt}}\n{command}{LOSS}")
    return here


async def _empty_the_fetched_list(service: Service, directory: Path) -> None:
    await until(lambda: service.ready, "the first fetch")
    (directory / "fetched.txt").write_text("")
    service.fetched_lists.followed()["cat"].refresh()
    await until(lambda: service.view().sources["cat"].held_back, "the empty list")


async def test_a_refusal_names_the_held_back_lists(stage: Stage, directory: Path) -> None:
    async with stage.running() as service:
        (directory / "main.txt").write_text("")
        stage.path.write_text(stage.path.read_text().removesuffix(LOSS))
        (error,) = (await service.reload()).errors
        assert "domains: 25 of " in error
        assert MAIN in error
        # The status goes on advising it, so it also names a list that is held back later.
        await _empty_the_fetched_list(service, directory)
        for text in (service.view().reload.last_error, *(await service.reload()).errors):
            assert (text.count(MAIN), text.count(FETCHED)) == (1, 1)
    stale = load_or_recall(str(stage.path)).stale
    assert MAIN in stale
    assert "any fetched list" in stale


async def test_a_refusal_ends_with_the_next_reload(stage: Stage, directory: Path) -> None:
    async with stage.running() as service:
        good = stage.path.read_text()
        for text, expected in ((good + "colour: red\n", "colour"), (good, "None")):
            stage.path.write_text(good.removesuffix(LOSS))
            assert (await service.reload()).refused
            stage.path.write_text(text)
            await service.reload()
            error = str(service.view().reload.last_error)
            assert (expected in error, "--accept" in error) == (True, False)


async def test_a_file_whose_acceptance_was_refused_is_named(stage: Stage, directory: Path) -> None:
    async with stage.running() as service:
        (directory / "main.txt").write_text("")
        await service.reload()
        stage.path.write_text(stage.path.read_text().removesuffix(LOSS))
        with pytest.raises(NoListError):
            await service.domains.accept("main.txt")
        assert MAIN in service.view().reload.last_error


async def test_an_emptied_zone_file_names_them_too(stage: Stage, directory: Path) -> None:
    async with stage.running() as service:
        await _empty_the_fetched_list(service, directory)
        for name in ("main.txt", "own.zone"):
            (directory / name).write_text("")
        (error,) = (await service.reload()).errors
        assert all(text in error for text in ("own.zone has no records", FETCHED, MAIN))
