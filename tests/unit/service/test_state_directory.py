"""Tests that the state directory is opened once, and that nothing is saved without one."""

from contextlib import AsyncExitStack
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from rrdns.service.state_directory import StateDirectory


def state_directory(directory: str | None) -> StateDirectory:
    server = SimpleNamespace(state_directory=directory)
    publisher: Any = SimpleNamespace(config=SimpleNamespace(server=server))
    return StateDirectory(publisher)


async def test_files_are_in_the_directory_once_it_is_open(tmp_path: Path) -> None:
    part = state_directory(str(tmp_path))
    assert part.file(lambda path: path / "a") is None
    async with AsyncExitStack() as stack:
        await part.start(stack)
    assert part.file(lambda path: path / "a") == tmp_path / "a"


async def test_without_a_directory_nothing_is_kept() -> None:
    part = state_directory(None)
    async with AsyncExitStack() as stack:
        await part.start(stack)
    assert part.file(lambda path: path / "a") is None


async def test_a_directory_that_cannot_be_written_is_a_problem_until_it_can(tmp_path: Path) -> None:
    part = state_directory(str(tmp_path / "missing"))
    async with AsyncExitStack() as stack:
        await part.start(stack)
        (problem,) = part.state_files()
        assert "will not survive a restart" in problem.message
        (tmp_path / "missing").mkdir()
        part.inspect()
        assert part.state_files() == ()
