"""Tests the demo's configuration and printed instructions, without running the demo."""

import socket
import subprocess
from pathlib import Path

import pytest
from support.machines.ports import free_port

from rrdns.config.files.loader import load
from rrdns.demo.runner import (
    ADDRESSES,
    NodeProcess,
    _check_http,
    advice,
    configuration,
    write_trust_anchor,
)
from rrdns.model.errors import StartError


@pytest.fixture
def nodes() -> list[NodeProcess]:
    """Demo nodes whose process has exited; the tests need only their names, ports and PIDs."""
    with subprocess.Popen(["true"], text=True) as process:
        return [NodeProcess(name, process, 2525) for name in ADDRESSES]


def test_the_configuration_is_valid_without_warnings(
    tmp_path: Path, nodes: list[NodeProcess]
) -> None:
    path = tmp_path / "rrdns.yaml"
    path.write_text(configuration(["127.0.0.1", "::1"], 5300, 9353, nodes))
    loaded = load(path)
    assert not loaded.problems
    assert [str(place) for place in loaded.config.server.listen] == ["127.0.0.1:5300", "[::1]:5300"]
    assert [host.name[1:4] for host in loaded.config.hosts()] == [b"mx1", b"mx2", b"mx3", b"mx4"]


def test_the_advice_names_each_node_and_where_the_files_are(
    tmp_path: Path, nodes: list[NodeProcess]
) -> None:
    text = advice(tmp_path / "rrdns.yaml", 5300, 9353, nodes)
    assert f"status -c {tmp_path}/rrdns.yaml" in text
    assert "dig @127.0.0.1 -p 5300 mx1.example.com A +short" in text
    assert text.count(f"stop: kill -USR1 {nodes[0].process.pid} ") == len(ADDRESSES)


def test_the_trust_anchor_is_the_key_of_the_zone(tmp_path: Path) -> None:
    (tmp_path / "keys").mkdir()
    record = "example.com. 3600 IN DNSKEY 257 3 13 AjPk qgRS"
    (tmp_path / "keys/Kexample.com.+013+09369.key").write_text(f"; a key\n{record}\n")
    write_trust_anchor(tmp_path)
    anchor = 'trust-anchors { example.com. static-key 257 3 13 "AjPkqgRS"; };\n'
    assert (tmp_path / "trust-anchor").read_text() == anchor


def test_a_taken_port_for_http_is_reported() -> None:
    with socket.create_server(("127.0.0.1", free_port())) as owner:
        port = owner.getsockname()[1]
        with pytest.raises(StartError, match=f"cannot serve HTTP on 127.0.0.1:{port}: Address"):
            _check_http(port)
    _check_http(port)
