"""Tests the resolved settings of a configuration, its digest, and unreadable files."""

import hashlib
from ipaddress import ip_network
from pathlib import Path

import pytest
from support.worlds.configurations import BASE, load_text

from rrdns.config.files.loader import load
from rrdns.model.endpoints import Endpoint
from rrdns.model.errors import ConfigError, Severity, UnreadableError
from rrdns.model.settings import Limits


def test_defaults_of_server_and_limits(tmp_path: Path) -> None:
    config = load_text(tmp_path, BASE)
    assert config.server.listen == (Endpoint("0.0.0.0", 53, True), Endpoint("::", 53, True))
    assert config.server.http == Endpoint("127.0.0.1", 9353)
    assert config.server.control == "/run/rrdns/control.sock"
    assert config.server.state_directory == "/var/lib/rrdns"
    assert (config.server.udp_workers, config.server.executor) == (None, "auto")
    assert config.limits == Limits()
    assert config.probe_concurrency == 500
    assert config.path == str(tmp_path / "rrdns.yaml")


def test_settings_of_server_and_limits(tmp_path: Path) -> None:
    config = load_text(
        tmp_path,
        BASE
        + """
server:
  listen: ["192.0.2.53:5300", "[2001:DB8::53]:53"]
  http: null
  control: run/control.sock
  control_group: mail
  state_directory: null
  udp_workers: 1
  executor: python
  log: {level: debug, format: json}
limits:
  responses_per_second: 0
  slip: 0
  exempt: [10.0.0.0/8, 192.0.2.1]
  udp_payload: 4096
  tcp_connections: 5
  tcp_connections_per_client: 2
  tcp_idle_timeout: 1500ms
health: {concurrency: 7}
""",
    )
    assert config.server.listen == (Endpoint("192.0.2.53", 5300), Endpoint("2001:db8::53", 53))
    assert config.server.http is None
    assert config.server.control == str(tmp_path / "run/control.sock")
    assert config.server.control_group == "mail"
    assert config.server.state_directory is None
    assert (config.server.udp_workers, config.server.executor) == (1, "python")
    assert (config.server.log_level, config.server.log_format) == ("debug", "json")
    exempt = (ip_network("10.0.0.0/8"), ip_network("192.0.2.1/32"))
    assert config.limits == Limits(0, 0, exempt, 4096, 5, 2, 1.5)
    assert config.probe_concurrency == 7


def test_the_digest_is_over_all_files(tmp_path: Path) -> None:
    (tmp_path / "a.txt").write_text("a.test\n")
    text = (
        BASE
        + "profiles: {default: {nameservers: [ns1.example.com], mx: none}}\n"
        + "domains: [{file: a.txt}]\n"
    )
    config = load_text(tmp_path, text)
    assert config.sha256 == hashlib.sha256(text.encode() + b"a.test\n").hexdigest()
    (tmp_path / "a.txt").write_text("b.test\n")
    assert load_text(tmp_path, text).sha256 != config.sha256


def test_an_unreadable_configuration_says_why(tmp_path: Path) -> None:
    with pytest.raises(UnreadableError, match=r"cannot read .*none\.yaml: No such file"):
        load(tmp_path / "none.yaml")
    with pytest.raises(UnreadableError, match="Is a directory"):
        load(tmp_path)
    with pytest.raises(UnreadableError, match="null byte"):
        load("a\0b")


def test_a_relative_path_is_shown_as_given(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc/rrdns.yaml").write_text(
        BASE + "profiles: {default: {nameservers: [ns1.example.com], mx: none}}\n"
        "domains: [{file: ../list.txt}]\n"
    )
    (tmp_path / "list.txt").write_text("single\n")
    with pytest.raises(ConfigError) as caught:
        load("etc/rrdns.yaml")
    files = [p.file for p in caught.value.problems if p.severity is Severity.ERROR]
    assert files == ["etc/../list.txt"]
