"""Tests the log of the domains' changes."""

from unittest.mock import AsyncMock, Mock

import pytest
from support.waiting import until
from support.worlds.served import names, write_zones

from rrdns.config.lists.outline import Outline
from rrdns.service import cold_start
from rrdns.service.lists import diff, domain_log
from rrdns.service.lists.domain_log import LastRun


@pytest.fixture
def change(stage, fill, caplog, monkeypatch):
    """Return a function that makes API changes within one pause, and returns their log lines.

    A change with the profile "main.txt" sets the further names of that file instead.
    """
    monkeypatch.setattr(domain_log, "_PAUSE_SECONDS", 3600)
    parked = "profiles:\n  parked: {nameservers: [ns1.example.com], mx: none}\n"
    stage.path.write_text(stage.path.read_text().replace("profiles:\n", parked))

    async def run(*changes):
        async with stage.running() as service:
            await until(lambda: _lines(caplog), "the first list")
            caplog.clear()
            (log,) = (each for each in service._order if isinstance(each, domain_log.DomainLog))
            for listed, profile in changes:
                if profile == "main.txt":
                    fill(profile, [*names(3, "main"), *listed])
                    await service.reload()
                else:
                    await service.domains.api.change_here(listed, profile)
                await until(lambda: log._last.config is service.publisher.config, "the comparison")
        return _lines(caplog)

    return run


def _lines(caplog):
    return [each.removeprefix("event=domains_") for each in caplog.messages if "=domains_" in each]


async def test_a_reload_fetches_and_the_log_names_the_removed(stage, fill, caplog):
    async with stage.running() as service:
        await until(lambda: _lines(caplog), "the first list")
        await service.reload()
        fill("fetched.txt", [*names(98), "new.test"])
        done = await service.reload()
        assert done.changes == [
            "cat: 1 added (new.test), 2 removed (customer98.test, customer99.test)"
        ]
        assert (await service.reload()).changes == []
    assert _lines(caplog) == [
        "updated source=cat added=100 removed=0",
        "updated source=cat added=1 removed=2",
        "added source=cat names=new.test",
        "removed source=cat names=customer98.test,customer99.test",
    ]


async def test_changes_in_a_pause_share_an_entry(stage, fill, caplog, monkeypatch):
    monkeypatch.setattr(domain_log, "_PAUSE_SECONDS", 3600)
    monkeypatch.setattr(domain_log, "_NAMES_PER_LINE", 2)
    monkeypatch.setattr(diff, "MAX_NAMES", 3)
    async with stage.running() as service:
        await until(lambda: _lines(caplog), "the first list")
        caplog.clear()
        (log,) = (each for each in service._order if isinstance(each, domain_log.DomainLog))
        await service.domains.add(names(5, "a"), None)
        for name in names(5, "a"):
            await until(lambda: log._last.config is service.publisher.config, "the comparison")
            await service.domains.remove([name])
        assert _lines(caplog) == []
    count, _, added, *removed = _lines(caplog)
    assert count == "updated source=api added=5 removed=5"
    assert added.endswith(" more=2")
    assert removed == [
        "removed source=api names=a0.test,a1.test",
        "removed source=api names=a2.test more=2",
    ]


async def test_the_last_line_of_a_domain_says_whether_it_is_served(change):
    both = ["back.test", "gone.test"]
    lines = await change((both, "default"), (both, None), (["back.test"], "default"))
    assert lines[-3:] == [
        "removed source=api names=back.test",
        "added source=api names=back.test,gone.test",
        "removed source=api names=gone.test",
    ]


async def test_the_last_line_of_a_domain_that_moved_to_a_file_says_added(change):
    a, moved = "a.test", "moved.test"
    lines = await change(
        ([a, moved], "main.txt"), ([moved], "default"), ([a], "main.txt"), ([moved], None),
        ([a, moved], "main.txt"),
    )  # fmt: skip
    assert [each for each in lines if moved in each] == [
        f"removed source=api names={moved}",
        f"added source=main.txt names={a},{moved}",
    ]


async def test_the_last_line_of_a_domain_that_moved_and_left_says_removed(change):
    moved = ["moved.test"]
    lines = await change(
        (["a.test"], "default"), (moved, "main.txt"), (moved, "default"), ([], "main.txt"),
        (moved, None),
    )  # fmt: skip
    assert lines[-2:] == [
        "added source=main.txt names=moved.test",
        "removed source=api names=moved.test",
    ]


async def test_the_last_line_of_a_domain_has_its_present_profile(change):
    a, b, c = everyone = ["a.test", "b.test", "c.test"]
    lines = await change((everyone, "default"), (everyone, "parked"), ([a], "default"), ([c], None))
    assert lines == [
        "updated source=api added=3 removed=1",
        f"added source=api names={a},{b},{c}",
        f"profile_changed source=api profile=parked names={a},{c}",
        f"profile_changed source=api profile=default names={a}",
        f"profile_changed source=api profile=parked names={b}",
        f"removed source=api names={c}",
    ]


async def test_only_the_first_changes_of_profile_are_named(change, monkeypatch):
    monkeypatch.setattr(diff, "MAX_NAMES", 2)
    a, b, *rest = everyone = names(5, "a")
    lines = await change(
        (everyone[1:], "default"), ([a], "parked"), ([a], "default"), ([b], "parked"),
        (rest, "parked"),
    )  # fmt: skip
    assert lines[-2:] == [
        f"profile_changed source=api profile=default names={a}",
        f"profile_changed source=api profile=parked names={b} more=3",
    ]


async def test_a_list_that_a_reload_adds_is_named_but_not_its_domains(
    stage, fill, caplog, monkeypatch
):
    monkeypatch.setattr(domain_log, "_PAUSE_SECONDS", 0.0)
    async with stage.running() as service:
        await until(lambda: _lines(caplog), "the first list")
        fill("new.txt", names(2, "new"))
        stage.path.write_text(stage.path.read_text() + "  - file: new.txt\n")
        await service.reload()
        await until(lambda: "new.txt" in _lines(caplog)[-1], "the new list")
    assert _lines(caplog)[1:] == ["updated source=new.txt added=2 removed=0"]


async def test_a_removal_from_a_list_does_not_wait_for_the_pause(stage, fill, caplog, monkeypatch):
    monkeypatch.setattr(domain_log, "_PAUSE_SECONDS", 3600)
    async with stage.running() as service:
        await until(lambda: _lines(caplog), "the first list")
        fill("main.txt", names(2, "main"))
        await service.reload()
        await until(lambda: "names=main2.test" in _lines(caplog)[-1], "the removal")


async def test_the_end_of_a_pause_logs_what_has_waited(stage, fill, caplog, monkeypatch):
    monkeypatch.setattr(domain_log, "_PAUSE_SECONDS", 0.05)
    async with stage.running() as service:
        await service.domains.add(["a.test"], None)
        await until(lambda: "updated source=api added=1 removed=0" in _lines(caplog), "the line")


async def test_a_start_names_what_has_left_the_files(stage, fill, caplog, monkeypatch):
    monkeypatch.setattr(
        stage, "loaded", lambda: stage.on_free_port(cold_start.load_or_recall(str(stage.path)))
    )
    async with stage.running() as service:
        await service.domains.add(["main1.test"], None)
    fill("main.txt", names(1, "main"))
    write_zones(stage.path.parent / "zones", names(1, "shop"))
    caplog.clear()
    async with stage.running():
        await until(lambda: _lines(caplog), "the comparison")
    assert _lines(caplog) == [
        "updated source=zone_files added=0 removed=1",
        "updated source=main.txt added=0 removed=1",
        "removed source=zone_files names=shop1.test",
        "removed source=main.txt names=main2.test",
    ]


async def test_a_start_names_what_has_left_the_configuration(stage, fill, caplog):
    cut = stage.path.read_text().replace("  - file: main.txt\n  - api: true\n", "")
    stage.path.write_text(stage.path.read_text() + "  - names: [gone.test, stays.test]\n")
    async with stage.running() as service:
        await service.domains.add(["panel.test"], None)
    stage.path.write_text(cut + "  - names: [stays.test, main0.test]\n")
    caplog.clear()
    async with stage.running():
        await until(lambda: _lines(caplog), "the comparison")
    assert {each for each in _lines(caplog) if each.startswith("removed")} == {
        "removed source=configuration names=gone.test",
        "removed source=main.txt names=main1.test,main2.test",
        "removed source=api names=panel.test",
    }


async def test_a_start_names_a_removed_list_whose_name_another_takes(stage, fill, caplog):
    one = stage.path.read_text()
    first = f"  - command: {{run: [cat, '{stage.path.parent}/first.txt']}}\n"
    fill("first.txt", ["gone.test"])
    stage.path.write_text(one.replace("  - command", f"{first}  - command"))
    async with stage.running() as service:
        await until(lambda: service.ready, "the first lists")
    stage.path.write_text(one)
    async with stage.running():
        line = "removed source=cat names=gone.test"
        await until(lambda: line in _lines(caplog), "the comparison")


async def test_a_start_loads_the_last_configuration_once(stage, fill, monkeypatch):
    async with stage.running():
        pass
    stage.path.write_text(stage.path.read_text().replace("[customer.test]", "[other.test]"))
    monkeypatch.setattr(cold_start, "_recall", recall := Mock(wraps=cold_start._recall))
    loaded = cold_start.load_or_recall(str(stage.path))
    outline = Outline.of(loaded.from_files, loaded.texts)
    last_run = LastRun.read(loaded, outline, cold_start.compare_with_accepted)
    assert [*last_run.removals(loaded.from_files)] == ["configuration"]
    assert recall.call_count == 1


async def test_only_a_large_change_is_compared_in_a_thread(stage, fill, caplog, monkeypatch):
    threads = AsyncMock(wraps=domain_log.in_background)
    monkeypatch.setattr(domain_log, "_PAUSE_SECONDS", 0.0)
    async with stage.running() as service:
        await until(lambda: _lines(caplog), "the first list")
        monkeypatch.setattr(domain_log, "in_background", threads)
        for count, calls in (1, 0), (101, 1):
            await service.domains.add(names(count, f"batch{count}-"), None)
            line = f"updated source=api added={count} removed=0"
            await until(lambda line=line: line in _lines(caplog), "the line")
            assert threads.call_count == calls
