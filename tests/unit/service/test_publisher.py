"""Tests the publisher in isolation: when it publishes, its listeners, and failures."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
from support.waiting import until
from support.worlds.assessments import Assessed
from support.worlds.tables import CONFIGURATION

from rrdns.config.files.loader import load
from rrdns.model.index import Index, targets_of
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.service import publisher as module
from rrdns.service.publisher import Inputs, Publisher
from rrdns.table.table import Table


class Outlet:
    """Stands in for the DNS loops: records published tables, or refuses them on request."""

    def __init__(self) -> None:
        self.tables: list[Table] = []
        self.ready: list[Table] = []
        self.refuses = False

    def make_ready(self, table: Table) -> None:
        self.ready.append(table)

    def publish(self, table: Table) -> None:
        if self.refuses:
            raise RuntimeError("a bug")
        self.tables.append(table)


@pytest.fixture
def config(tmp_path: Path) -> Config:
    path = tmp_path / "rrdns.yaml"
    path.write_text(CONFIGURATION)
    return load(path).config


async def test_the_first_change_goes_out_at_once_and_the_next_ones_together(config: Config) -> None:
    publisher, outlet = Publisher(config), Outlet()
    publisher.begin(outlet)
    for _ in range(10):
        publisher.note_change()
    assert [table.generation for table in outlet.tables] == [1, 2]
    await publisher.published()
    assert [table.generation for table in outlet.tables] == [1, 2, 3]
    assert outlet.tables[-1] is publisher.table
    assert publisher.seconds > 0


async def test_a_change_before_the_beginning_is_published_with_it(config: Config) -> None:
    publisher, outlet = Publisher(config), Outlet()
    publisher.note_change()
    assert outlet.tables == []
    publisher.begin(outlet)
    await publisher.published()
    assert [table.generation for table in outlet.tables] == [1]


async def test_answers_follow_the_inputs(config: Config) -> None:
    healths = dict.fromkeys((target.key for target in targets_of(config)), Assessed.UP)
    publisher = Publisher(config, Inputs(assessments=lambda: healths))
    publisher.begin()
    healths[targets_of(config)[0].key] = Assessed.DOWN
    publisher.note_change()
    assert publisher.table.snapshot.assessments == healths


async def test_listeners_are_called_after_each_publish_and_may_fail(
    config: Config, caplog: pytest.LogCaptureFixture
) -> None:
    publisher = Publisher(config)
    notifications: list[tuple[int, int, int]] = []

    def broken(_before: Table, _after: Table) -> None:
        raise RuntimeError("a bug")

    publisher.listen(broken)
    publisher.listen(
        lambda before, after: notifications.append(
            (before.generation, after.generation, publisher.table.generation)
        )
    )
    publisher.begin()
    publisher.note_change()
    assert notifications == [(0, 1, 1), (1, 2, 2)]
    assert list(publisher.troubles()) == []
    assert caplog.text.count("event=listener_failed") == 2


async def test_a_failed_publish_is_tried_again_and_the_last_table_answers(
    config: Config, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(module, "_RETRY_SECONDS", 0.01)
    publisher, outlet = Publisher(config), Outlet()
    publisher.begin(outlet)
    outlet.refuses = True
    publisher.note_change()
    assert publisher.table is outlet.tables[-1]
    assert list(publisher.troubles()) == ["a change could not be published: see the log"]
    published = asyncio.create_task(publisher.published())
    await until(lambda: caplog.text.count("event=publish_failed") >= 3, "further attempts")
    assert not published.done()
    outlet.refuses = False
    await published
    assert list(publisher.troubles()) == []
    assert publisher.table.generation == 2


async def test_a_revised_configuration_is_adopted_before_it_is_served(config: Config) -> None:
    outlet, steps = Outlet(), []

    def adopt(adopted: Config) -> None:
        steps.append((adopted.sha256, len(outlet.tables)))

    publisher = Publisher(config, adopt=adopt)
    publisher.begin(outlet)
    await publisher.revise(lambda now: replace(now, sha256="other", domains={}))
    assert steps == [("other", 1)]
    assert publisher.config.sha256 == "other"
    assert publisher.table.snapshot.domains == {}
    assert len(outlet.ready) == 1


async def test_a_revision_is_made_in_a_thread_and_then_signed(config: Config) -> None:
    makers, signs = [], []

    def make(now: Config) -> Config:
        makers.append(threading.current_thread() is threading.main_thread())
        return replace(now, sha256="other")

    def sign(_: Config, __: Index, snapshot: Snapshot) -> Snapshot:
        signs.append(len(makers))
        return snapshot

    publisher = Publisher(config, Inputs(sign=sign))
    publisher.begin(Outlet())
    await publisher.revise(make)
    assert (makers, signs) == ([False], [1])


async def test_a_revision_that_fails_changes_nothing(config: Config) -> None:
    def broken(_: Config) -> Config:
        raise ValueError("no")

    publisher = Publisher(config)
    publisher.begin()
    with pytest.raises(ValueError, match="no"):
        await publisher.revise(broken)
    assert publisher.config is config
    assert publisher.table.generation == 1


async def test_generations_never_go_back(config: Config) -> None:
    publisher, outlet = Publisher(config), Outlet()
    publisher.begin(outlet)
    loop = asyncio.get_running_loop()

    def slowly(now: Config) -> Config:
        # Simulate health state changes that arrive while the new configuration is being built.
        for _ in range(3):
            loop.call_soon_threadsafe(publisher.note_change)
        return replace(now, sha256="other")

    await publisher.revise(slowly)
    await publisher.revise(slowly)
    await publisher.published()
    generations = [table.generation for table in outlet.tables]
    assert generations == list(range(1, len(generations) + 1))


async def test_another_thread_stands_in_while_the_event_loop_hangs(
    config: Config, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(module, "_STAND_IN_SECONDS", 0.01)
    healths, outlet = {}, Outlet()
    publisher = Publisher(config, Inputs(assessments=lambda: healths))

    def stand_in() -> None:
        # Run `stand_in` in a thread, and block the event loop until it returns.
        with ThreadPoolExecutor(1) as threads:
            threads.submit(publisher.stand_in).result()

    stand_in()
    assert outlet.tables == []
    publisher.begin(outlet)
    healths[targets_of(config)[0].key] = Assessed.DOWN
    with publisher._swapping:
        stand_in()
    assert len(outlet.tables) == 1
    stand_in()
    assert outlet.tables[-1].snapshot.assessments == healths
    assert publisher.table is outlet.tables[0]
    outlet.refuses = True
    stand_in()
    assert caplog.text.count("event=publish_failed") == 1
    outlet.refuses = False
    publisher.note_change()
    assert publisher.table is outlet.tables[-1]
