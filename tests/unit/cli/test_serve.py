"""Tests that `rrdns serve` loads the usable part of a configuration that has errors."""

import logging
import sys
from pathlib import Path

import pytest
from support.servers.serving import run
from support.worlds.configurations import OF_FILES

from rrdns.cli import serve
from rrdns.model.errors import ConfigError
from rrdns.process import logs


@pytest.fixture(autouse=True)
def _own_log(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logs, "set_up", lambda *_: None)


def test_bad_lines_of_a_list_are_logged_and_left_out(
    config_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (config_path.parent / "domains.txt").write_text("shop.test\nno domain\n")
    text = config_path.read_text()
    config_path.write_text(f"{text}  - {{profile: other, file: domains.txt}}\n")
    with caplog.at_level(logging.INFO):
        loaded = serve._load(str(config_path), strict=False)
    assert b"\x04shop\x04test\x00" in loaded.config.domains
    assert "domains.txt:2:1: " in caplog.text


def test_a_broken_configuration_without_an_earlier_one_is_refused(config_path: Path) -> None:
    config_path.write_text("colour: red\n")
    for strict in (False, True):
        with pytest.raises(ConfigError):
            serve._load(str(config_path), strict=strict)


def test_zone_files_have_the_same_names_as_at_a_reload(
    config_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config_path.write_text(OF_FILES)
    zone = config_path.with_name("shop.test.zone")
    zone.write_text("@ 60 SOA ns. root. 1 2 3 4 5\n@ 60 NS ns.\n")
    monkeypatch.chdir(config_path.parent)
    loaded = serve._load(config_path.name, strict=False)
    assert loaded.cache.files.keys() == {str(zone)}


ON_MACOS = """
import asyncio, ctypes, os, socket, sys
from rrdns.__main__ import main

sys.platform = "darwin"
del os.sched_getaffinity, socket.SOCK_CLOEXEC, socket.SOCK_NONBLOCK
main()
"""


@pytest.mark.parametrize("command", ["serve", "demo"])
def test_on_macos_one_line_says_that_the_server_needs_linux(config_path, command):
    done = run([sys.executable, "-c", ON_MACOS, "-c", str(config_path), command])
    (line,) = done.stderr.splitlines()
    assert "the server needs Linux" in line
    assert (done.returncode, done.stdout) == (1, "")


def test_on_macos_the_configuration_can_be_checked(config_path):
    done = run([sys.executable, "-c", ON_MACOS, "-c", str(config_path), "check-config"])
    assert done.returncode == 0, done.stderr


def test_other_systems_are_not_refused(rrdns, monkeypatch):
    started = []
    monkeypatch.setattr("rrdns.demo.runner.run", lambda *ports: started.append(ports))
    monkeypatch.setattr(sys, "platform", "freebsd14")
    assert rrdns("demo").exit_code == 0
    assert started
