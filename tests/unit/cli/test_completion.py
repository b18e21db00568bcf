"""Tests shell completion of commands and their arguments."""

from pathlib import Path

import pytest
from click.shell_completion import BashComplete

from rrdns.cli import cli


def _complete(config_path: Path, *words: str) -> list[str]:
    """Return the completions that bash would be offered for the last word."""
    *before, incomplete = words
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("RRDNS_CONFIG", str(config_path))
        found = BashComplete(cli, {}, "rrdns", "_RRDNS_COMPLETE").get_completions(
            before, incomplete
        )
    return [item.value for item in found]


def test_commands_come_up(config_path: Path) -> None:
    assert _complete(config_path, "re") == ["reload", "records"]


def test_node_names_come_up_for_probe(config_path: Path) -> None:
    assert _complete(config_path, "probe", "server") == ["server1", "server2"]
    assert _complete(config_path, "probe", "-c", str(config_path), "server2") == ["server2"]


def test_hosts_zones_domains_and_types_come_up_for_explain(config_path: Path) -> None:
    assert _complete(config_path, "explain", "mx") == ["mx1.example.com", "mx2.example.com"]
    assert _complete(config_path, "explain", "ex") == ["example.com"]
    assert _complete(config_path, "explain", "cu") == ["customer.test"]
    assert _complete(config_path, "explain", "mx1.example.com", "a") == ["A", "AAAA"]


def test_node_completes_the_override_targets(config_path: Path) -> None:
    text = config_path.read_text()
    own = "mx4: {addresses: [203.0.113.10]}"
    config_path.write_text(text.replace("mx1: {role", f"{own}\n      mx1: {{role", 1))
    assert _complete(config_path, "node", "d") == ["down", "drain"]
    assert _complete(config_path, "node", "r") == ["reset"]
    assert _complete(config_path, "node", "down", "") == ["server1", "server2", "mx4.example.com"]
    assert _complete(config_path, "node", "auto", "server2/") == [
        "server2/primary",
        "server2/secondary",
    ]
    assert _complete(config_path, "node", "down", "server2/s") == ["server2/secondary"]
    assert _complete(config_path, "node", "down", "nobody/") == []


def test_a_broken_configuration_completes_to_nothing(config_path: Path) -> None:
    config_path.write_text("nodes: [")
    assert _complete(config_path, "probe", "s") == []
    assert _complete(config_path, "node", "down", "s") == []
