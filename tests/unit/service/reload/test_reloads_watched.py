"""Tests automatic reloads of watched domain and zone files, which reuse unchanged data."""

import logging
from importlib.util import find_spec
from pathlib import Path

import pytest
from support.machines.programs import missing
from support.stages.service import Stage
from support.waiting import until
from support.worlds.tables import rcode

from rrdns.config.files import watch as watch_module
from rrdns.config.files.loader import load
from rrdns.model.domains import have_same_blocks
from rrdns.model.names import from_text
from rrdns.service.reload import reloads
from rrdns.service.service import Service

NAMES = [f"customer{number}.test" for number in range(100)]


def _put(path: Path, *lines: str) -> None:
    """Replace a file atomically, as a deployment tool does."""
    fresh = path.with_suffix(".new")
    fresh.write_text("".join(f"{line}\n" for line in lines))
    fresh.replace(path)


def _has(service: Service, name: str) -> bool:
    return from_text(f"{name}.") in service.publisher.config.domains


async def test_changed_files_cost_their_changed_lines(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    monkeypatch.setattr(watch_module, "REST_SECONDS", 0.05)
    directory = stage.path.parent
    first, second = directory / "first.txt", directory / "second.txt"
    _put(first, *NAMES)
    _put(second, "other.test")
    stage.write("127.0.4.1", check="none")
    items = "".join(f"  - {{profile: default, file: {each.name}}}\n" for each in (first, second))
    text = stage.path.read_text().replace("server:\n", "server:\n  watch: true\n", 1) + items
    stage.path.write_text(text)
    async with stage.running(watch=True) as service:
        before = service.publisher.config.domains
        for number in range(3):
            new = f"new{number}.test"
            _put(first, *NAMES[number + 1 :], new)
            _put(second, "other.test", f"also-{new}")
            for name in (new, f"also-{new}"):
                await until(lambda name=name: _has(service, name), "the new domain")  # type: ignore[misc]
            assert not _has(service, NAMES[number])
            assert rcode(await stage.ask(f"{new}.", "MX")) == 0
        assert have_same_blocks(service.publisher.config.domains, before)
        # The configuration's digest is the same after incremental reloads as after a fresh load.
        assert service.view().config.sha256 == load(stage.path).config.sha256
        _put(second, "other.test", "not a domain", "more.test")
        await until(lambda: _has(service, "more.test"), "the list with a bad line")
        await until(lambda: "second.txt:2:1" in str(service.view().reload.last_error), "the error")
        # An automatic reload can itself turn off the watching of files.
        stage.path.write_text(text.replace("watch: true", "watch: false"))
        await until(lambda: "event=changed server: watch" in caplog.text, "the last reload")


async def test_a_changed_zone_file_is_read_alone(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    if find_spec("rrdns.features.hosted_zones._fast_reader") is None:
        missing("_plainzones is not built: RRDNS_NATIVE=require pip install -e .")
    head = "@ 60 IN SOA ns.panel.test. root.panel.test. 7 7200 900 1209600 300\n@ 60 NS ns.test.\n"
    zone = stage.path.parent / "shop.test.zone"
    zone.write_text(f"{head}www 60 A 192.0.2.1\n")
    stage.write("127.0.4.1", check="none")
    text = stage.path.read_text().replace("server:\n", "server:\n  watch: true\n", 1)
    stage.path.write_text(text + '  - {zone_files: "*.zone"}\n')
    monkeypatch.setattr(watch_module, "REST_SECONDS", 0.05)
    with caplog.at_level("INFO"):
        async with stage.running(watch=True) as service:
            monkeypatch.setattr(reloads, "load", None)
            zone.write_text(f"{head}www 60 A 192.0.2.22\n")

            async def is_answered() -> bool:
                return b"\xc0\0\2\x16" in await stage.ask("www.shop.test.")

            await until(is_answered, "the new address")
            line = "event=changed zones: changed shop.test."
            await until(lambda: line in caplog.text, "the change to be told")
            # A full reload afterwards finds no further change in the zone.
            monkeypatch.setattr(reloads, "load", load)
            sha256 = service.view().config.sha256
            assert "zones" not in str((await service.reload()).changes)
            assert service.view().config.sha256 == sha256
