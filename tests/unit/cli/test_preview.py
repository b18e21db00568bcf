"""Tests `check-config` with `--diff`, `--from` and `--accept`."""

import asyncio
import json
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.stages.verbs import Rrdns

from rrdns.cli import cli


def _edit(path: Path, old: str, new: str) -> None:
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def _older(config_path: Path) -> str:
    """Copy the configuration and its lists to another directory."""
    directory = config_path.parent / "older"
    directory.mkdir()
    for file in config_path.parent.glob("*.*"):
        shutil.copy(file, directory)
    return str(directory / config_path.name)


def _with_list(config_path: Path, count: int) -> None:
    names = "".join(f"customer{number}.test\n" for number in range(count))
    config_path.with_name("listed.txt").write_text(names)
    if "listed.txt" not in config_path.read_text():
        config_path.write_text(f"{config_path.read_text()}  - {{file: listed.txt}}\n")


def test_equal_files_in_another_directory_have_no_changes(rrdns: Rrdns, config_path: Path) -> None:
    _with_list(config_path, 50)
    older = _older(config_path)
    result = rrdns("check-config", "--strict", "--diff", "--from", older)
    assert (result.exit_code, result.stderr) == (0, "")
    assert result.stdout.splitlines()[1:] == [f"no changes from {older}"]


def test_records_addresses_and_settings_are_shown(rrdns: Rrdns, config_path: Path) -> None:
    older = _older(config_path)
    _edit(config_path, "primary: 192.0.2.11", "primary: 192.0.2.13")
    _edit(config_path, "mx2: {role: secondary}", "mx2: {role: secondary, ttl: 30}")
    _edit(config_path, "ns2: 203.0.113.53", "ns2: 203.0.113.54")
    _edit(config_path, "20 mx2", "30 mx2")
    assert rrdns("check-config", "--diff", "--from", older).stdout.splitlines()[2:] == [
        "  nodes: changed server1",
        "  zones: changed example.com.",
        "  hosts: changed mx1.example.com., mx2.example.com.",
        "  profiles: changed default",
        "",
        "zone example.com.",
        "- ns2.example.com. 3600 IN A 203.0.113.53",
        "+ ns2.example.com. 3600 IN A 203.0.113.54",
        "",
        "host mx1.example.com.",
        "- mx1.example.com. 60 IN A 192.0.2.11 ; server1",
        "+ mx1.example.com. 60 IN A 192.0.2.13 ; server1",
        "",
        "host mx2.example.com.",
        "~ ttl: 60 -> 30",
        "",
        "profile default, used by 1 domain",
        "- @ 3600 IN MX 20 mx2.example.com.",
        "+ @ 3600 IN MX 30 mx2.example.com.",
    ]
    document = json.loads(rrdns("check-config", "--diff", "--json", "--from", older).stdout)["diff"]
    assert (document["changed"], len(document["changes"])) == (True, 4)
    assert document["details"][2]["changed"] == ["ttl: 60 -> 30"]


@pytest.mark.parametrize(
    ("had", "has", "status"), [(12, 1, 1), (12, 5, 1), (4, 1, 1), (12, 6, 0), (3, 1, 0), (8, 8, 0)]
)
def test_losing_most_addresses_is_a_warning(rrdns, config_path, had, has, status):
    def host(first: int, count: int) -> str:
        return f"mx3: {{addresses: {[f'192.0.2.{first + n}' for n in range(count)]}}}"

    _edit(config_path, "    hosts:\n", f"    hosts:\n      {host(100, had)}\n")
    older = _older(config_path)
    _edit(config_path, host(100, had), host(200, has))
    result = rrdns("check-config", "--from", older)
    assert (f"would go from {had} IPv4 addresses to {has}" in result.stderr) == bool(status)
    assert "would go" not in rrdns("check-config").stderr


def test_accept_lets_a_cut_list_pass_strict(rrdns: Rrdns, config_path: Path) -> None:
    _with_list(config_path, 100)
    older = _older(config_path)
    _with_list(config_path, 50)
    refused = rrdns("check-config", "--strict", "--from", older)
    accepted = rrdns("check-config", "--strict", "--from", older, "--accept", "--diff")
    assert (refused.exit_code, accepted.exit_code) == (1, 0)
    assert "info: held back: 50 of 100 domains are gone" in accepted.stderr
    assert "domains: 50 removed" in accepted.stdout


def test_a_list_that_was_not_fetched_is_no_loss(rrdns: Rrdns, config_path: Path) -> None:
    _with_list(config_path, 100)
    older = _older(config_path)
    _edit(config_path, "file: listed.txt", "command: {run: ['false']}")
    result = rrdns("check-config", "--strict", "--diff", "--from", older)
    assert result.exit_code == 0
    assert "removed (" not in result.stdout
    assert "not compared: the list false, which was not fetched" in result.stdout


@pytest.mark.parametrize("options", [["--diff"], ["--from", "/nowhere/rrdns.yaml"]])
def test_a_missing_baseline_is_an_error(rrdns: Rrdns, options: list[str]) -> None:
    result = rrdns("check-config", *options)
    assert (result.exit_code, result.stdout) == (2, "")
    assert "cannot compare with" in result.stderr


async def test_a_loss_in_a_copy_is_advised_to_install_it_first(stage):
    (stage.path.parent / "state").mkdir()
    stage.write("127.0.4.1", check="none")
    _edit(stage.path, "state_directory: null", "state_directory: state")
    copy = stage.path.with_name("copy.yaml")
    shutil.copy(stage.path, copy)
    _with_list(stage.path, 100)
    async with stage.running():
        pass
    arguments = ["check-config", "--diff", "-c", str(copy), "--installed-as", str(stage.path)]
    result = await asyncio.to_thread(CliRunner().invoke, cli, arguments)
    assert "only after the files are installed\n" in result.stderr
    assert "domains: 100 removed" in result.stdout
