"""Tests the warning about secrets that every user can read."""

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from rrdns.config.files.loader import load

ZONE = """\
nodes: {server1: {primary: 192.0.2.11}}
zones:
  example.com:
    nameservers: {ns1: 198.51.100.53, ns2: 203.0.113.53}
    hosts: {mx1: {role: primary}, mx2: {role: primary}}
profiles:
  default: {nameservers: [ns1.example.com., ns2.example.com.], mx: [10 mx1.example.com.]}
"""
ETCD = "cluster: {etcd: {endpoints: ['https://127.0.0.1:2379'], %s}}"
SECRETS = {
    "server.cookie_secrets": "server: {cookie_secrets: secret}",
    "transfers.keys.panel.secret_file": "transfers: {keys: {panel: {secret_file: secret}}}",
    "peers.secret_file": "peers: {servers: [203.0.113.53], secret_file: secret}",
    "alerts.apprise_file": "alerts: {apprise_file: secret}",
    "alerts.url.file": "alerts: {url: {file: secret}}",
    "alerts.url.headers_file": "alerts: {url: {url: 'https://a.example', headers_file: secret}}",
    "cluster.etcd.password_file": ETCD % "username: rrdns, password_file: secret",
    "cluster.etcd.key": ETCD % "certificate: rrdns.yaml, key: secret",
    "domains[0].url.headers_file": (
        "domains: [{profile: default, url: {url: 'https://a.example', headers_file: secret}}]"
    ),
    "domains[0].sql.password_file": (
        "domains: [{profile: default, sql: {url: 'postgresql://db.example/a', query: SELECT 1,"
        " password_file: secret}}]"
    ),
}


@pytest.fixture
def directory() -> Iterator[Path]:
    """A directory that all users can enter, unlike pytest's tmp_path."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        Path(name).chmod(0o755)
        (Path(name) / "secret").write_text("0123456789abcdef" * 2)
        yield Path(name)


def warnings(directory: Path, section: str, mode: int, file: str = "secret") -> list[str]:
    (directory / "rrdns.yaml").write_text(f"{ZONE}{section}\n")
    (directory / file).chmod(mode)
    problems = load(directory / "rrdns.yaml").problems
    return [f"{one.path}: {one.message}" for one in problems if "every user" in one.message]


@pytest.mark.parametrize("key", SECRETS)
def test_each_kind_of_secret_file(directory: Path, key: str) -> None:
    file = directory / "secret"
    assert warnings(directory, SECRETS[key], 0o644) == [
        f"{key}: every user can read this secret: run chgrp rrdns {file} && chmod 640 {file}"
    ]
    assert "can overwrite" in warnings(directory, SECRETS[key], 0o602)[0]
    assert warnings(directory, SECRETS[key], 0o640) == []
    directory.chmod(0o750)
    assert warnings(directory, SECRETS[key], 0o644) == []


@pytest.mark.parametrize(
    ("path", "is_secret"),
    [
        ("services/T0123/B0123/a1B2c3D4e5F6g7H8i9J0k1L2", True),
        ("hooks/0f8fad5b-d9cb-469f-a165-70867728950e", True),
        ("hook?api_key=abc", True),
        ("api/v2/notifications/mail-filter-cluster-2", False),
        ("hook", False),
    ],
)
def test_a_token_in_a_url(directory: Path, path: str, *, is_secret: bool) -> None:
    section = f"alerts: {{url: 'https://chat.example/{path}'}}"
    problems = warnings(directory, section, 0o644, "rrdns.yaml")
    assert ["url: {file: FILE}" in each and path not in each for each in problems] == (
        [True] if is_secret else []
    )
    assert warnings(directory, section, 0o640, "rrdns.yaml") == []


@pytest.mark.parametrize(
    ("url", "count"),
    [
        ("mysql://db.example/a?ssl_ca=/etc/ca.pem&ssl_key=/etc/client.key", 0),
        ("postgresql://db.example/a?sslkey=/etc/client.key", 0),
        ("mysql://db.example/a?ssl_key=/etc/client.key&ssl_key_password=abc", 1),
        ("postgresql://db.example/a?sslkey=/etc/client.key&sslpassword=abc", 1),
    ],
)
def test_the_path_of_a_client_key_is_no_token(directory: Path, url: str, count: int) -> None:
    section = f"domains: [{{sql: {{url: '{url}', query: SELECT 1}}}}]"
    assert len(warnings(directory, section, 0o644, "rrdns.yaml")) == count
