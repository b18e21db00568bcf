"""Tests that a signed profile's domains are signed in the background, and saved for a restart."""

import threading
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.servers.renewals import suspend_renewals
from support.stages.signing import SigningStage
from support.waiting import until

from rrdns.features.dnssec import presigning_service as module
from rrdns.features.dnssec.presigner import Task
from rrdns.model.domains import DomainMap
from rrdns.model.names import Name, from_text
from rrdns.model.rrtypes import MX
from rrdns.model.settings import Config
from rrdns.model.snapshot import Snapshot
from rrdns.model.zones import Profile

TEXT = """\
server: {{state_directory: {directory}}}
nodes: {{server1: {{primary: 192.0.2.11}}}}
zones:
  example.com:
    nameservers: {{ns1: 198.51.100.53, ns2: 203.0.113.53}}
    hosts: {{mx1: {{role: primary}}}}
profiles:
  default:
    dnssec: true
    nameservers: [ns1.example.com., ns2.example.com.]
    mx: ["10 mx1.example.com."]
domains:
  - {{profile: default, names: [{names}]}}
"""
NAMES = [f"d{number}.test" for number in range(40)]
NEW = from_text("new.test.")


class Stage(SigningStage):
    def write(self, dnssec: str = "") -> None:
        self.path.write_text(TEXT.format(directory=self.directory, names=", ".join(NAMES)))


@pytest.fixture
async def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Stage]:
    suspend_renewals(monkeypatch.setattr)
    async with AsyncExitStack() as stack:
        yield Stage(tmp_path, stack)


@pytest.mark.parametrize("has_early_list", [False, True])
async def test_all_domains_are_signed_and_found_again_after_a_restart(
    world: Stage, monkeypatch: pytest.MonkeyPatch, has_early_list: bool
) -> None:
    monkeypatch.setattr(module, "_PIECE", 8)
    publisher = await world.start()
    assert not publisher.table.snapshot.presignatures
    await until(lambda: len(publisher.table.snapshot.presignatures) == 40)
    await until(lambda: (world.directory / "seals").exists())
    assert world.presigning.pending == {"default": 0}
    # After a restart, the saved signatures are available from the first answer on.
    made = sorted(publisher.table.snapshot.presignatures)
    async with AsyncExitStack() as stack:
        world.stack = stack
        again = await world.start(has_early_list=has_early_list)
        assert sorted(again.table.snapshot.presignatures) == made


async def test_a_domain_that_comes_or_goes_costs_itself(world: Stage) -> None:
    publisher = await world.start()
    await until(lambda: len(publisher.table.snapshot.presignatures) == 40)
    before, signed = world.signing.signatures, publisher.table.snapshot.signed
    profile = publisher.config.profiles["default"]
    domains = DomainMap.of(publisher.config.domains).changed({NEW: profile})
    await publisher.revise(lambda config: replace(config, domains=domains))
    await until(lambda: publisher.table.snapshot.presignatures.get(NEW) is not None)
    assert world.signing.signatures - before < 20
    # The signing state is the same object, so the other domains are not checked again.
    assert publisher.table.snapshot.signed is signed
    # The next pass over all domains drops the signatures of the removed domain.
    await world.reload()
    await until(lambda: publisher.table.snapshot.presignatures.get(NEW) is None)
    assert len(publisher.table.snapshot.presignatures) == 40


def _always(revised: Config, _: Config) -> Config:
    return revised


async def test_a_domain_that_loses_its_key_is_reported(
    world: Stage, caplog: pytest.LogCaptureFixture
) -> None:
    publisher = await world.start()
    await until(lambda: len(publisher.table.snapshot.presignatures) == 40)
    default = publisher.config.profiles["default"]
    profiles = {"default": default, "plain": replace(default, name="plain")}
    domains = DomainMap.of(publisher.config.domains)
    one = from_text("d1.test.")
    for changes in ({NEW: profiles["plain"]}, {one: profiles["plain"]}, {one: default}):
        domains = domains.changed(changes)
        revised = replace(publisher.config, profiles=profiles, domains=domains)
        await publisher.revise(partial(_always, revised))
    [line] = [line for line in caplog.messages if "event=domains_changed_key" in line]
    assert line.endswith("the old DS: d1.test.")


async def test_other_records_of_the_profile_are_signed_for_all_domains(world: Stage) -> None:
    publisher = await world.start()
    await until(lambda: len(publisher.table.snapshot.presignatures) == 40)
    before = set(publisher.table.snapshot.presignatures)
    contents = publisher.config.profiles["default"].contents
    own = contents.rrsets[b""]
    other = replace(own[MX], rdatas=(b"\0\5" + own[MX].rdatas[0][2:],))
    rrsets = {**contents.rrsets, b"": {**own, MX: other}}
    profiles = {"default": Profile("default", replace(contents, rrsets=rrsets))}
    domains = DomainMap.of(publisher.config.domains).with_profiles(profiles)
    await publisher.revise(lambda config: replace(config, profiles=profiles, domains=domains))
    await until(lambda: before.isdisjoint(publisher.table.snapshot.presignatures))
    assert len(publisher.table.snapshot.presignatures) == 40


async def test_a_domain_that_comes_while_others_are_signed_is_signed_too(
    world: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    goes_on = threading.Event()

    class Slow(Task):
        def presignature(self, name: Name) -> bytes:
            goes_on.wait()
            return super().presignature(name)

    monkeypatch.setattr(module, "Task", Slow)
    publisher = await world.start()
    await until(lambda: world.presigning.pending == {"default": 40})
    profile = publisher.config.profiles["default"]
    domains = DomainMap.of(publisher.config.domains).changed({NEW: profile})
    await publisher.revise(lambda config: replace(config, domains=domains))
    goes_on.set()
    await until(lambda: publisher.table.snapshot.presignatures.get(NEW) is not None)


async def test_unchecked_presignatures_are_not_used(
    world: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    publisher = await world.start()
    await until(lambda: len(publisher.table.snapshot.presignatures) == 40)
    # Wait for the state file, which is written only after all domains are signed.
    await until(lambda: (world.directory / "seals").exists())
    signed, now = publisher.table.snapshot.signed, time.time()
    for days, count in ((-1, 0), (1, 40), (5, 0)):
        clock = SimpleNamespace(time=lambda days=days: now + 86400 * days)
        monkeypatch.setattr(module, "time", clock)
        assert len(world.presigning.usable(signed)) == count


async def test_a_failure_is_reported_and_tried_again(
    world: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(module, "_RETRY_SECONDS", 0.01)
    failures = iter([True])

    def fail_once(snapshot: Snapshot) -> Task:
        if next(failures, False):
            raise OSError("no thread")
        return Task(snapshot)

    monkeypatch.setattr(module, "Task", fail_once)
    publisher = await world.start()
    await until(lambda: len(publisher.table.snapshot.presignatures) == 40)
    assert "event=sealing_failed" in caplog.text
    assert world.signing.failures == 1


async def test_presignatures_are_saved_again_after_a_disk_error(world, monkeypatch, caplog):
    monkeypatch.setattr("rrdns.store.saver._RETRY_LARGE_SECONDS", 0.01)
    caplog.set_level("INFO")
    file = world.directory / "seals"
    file.with_suffix(".tmp").mkdir()
    await world.start()
    await until(lambda: f"event=save_failed file={file}:" in caplog.text)
    file.with_suffix(".tmp").rmdir()
    await until(lambda: f"event=save_works_again file={file}" in caplog.text)
    assert len(module.PresignatureFile(world.directory).load(0)) == len(NAMES)
    assert caplog.text.count(f"event=save_failed file={file}:") == 1
